package sagatest_test

import (
	"runtime/debug"
	"testing"
)

// Each run builds a world and discards it, so collecting less often saves about a tenth of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
