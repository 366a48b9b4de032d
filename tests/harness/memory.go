package harness

import (
	"fmt"
	"os"
	"strings"
)

// Resident is the memory in bytes that hcpd has now, and the most that it has had since it
// began.
func (w *World) Resident() (now, peak int64) {
	w.T.Helper()
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", w.PID()))
	if err != nil {
		w.T.Fatal(err)
	}
	for line := range strings.Lines(string(raw)) {
		for key, into := range map[string]*int64{"VmRSS:": &now, "VmHWM:": &peak} {
			if strings.HasPrefix(line, key) {
				if _, err := fmt.Sscanf(strings.TrimPrefix(line, key), "%d kB", into); err != nil {
					w.T.Fatalf("%q: %v", line, err)
				}
				*into <<= 10
			}
		}
	}
	return now, peak
}

// PID is the ID of hcpd's process.
func (w *World) PID() int { return w.hcpd.cmd.Process.Pid }
