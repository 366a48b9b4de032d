package cli

import (
	"runtime/debug"
	"testing"
)

// Each test command builds the whole command tree and discards it. By default, collecting them takes a third of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
