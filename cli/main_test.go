package cli

import (
	"runtime/debug"
	"testing"
)

// Each command builds the whole command tree and discards it, so garbage collection would take a third of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
