package load

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// processCPU returns the CPU time of all threads of a process, with nanosecond resolution.
func processCPU(pid int) (time.Duration, error) {
	var used unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &used) // This is the ID that clock_getcpuclockid returns on Linux.
	return time.Duration(used.Nano()), err
}

// processStat returns the parent of a process and the CPU time of its exited children, or zeros if it is gone.
func processStat(pid int) (parent int, exited time.Duration) {
	raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:]))
	if len(fields) < 15 {
		return 0, 0
	}
	parent, _ = strconv.Atoi(fields[1])
	user, _ := strconv.Atoi(fields[13])
	system, _ := strconv.Atoi(fields[14])
	return parent, time.Duration(user+system) * 10 * time.Millisecond
}

// familyCPU returns the CPU time of a process and of its children, including those that have exited.
func familyCPU(t testing.TB, root int) time.Duration {
	t.Helper()
	for {
		_, exited := processStat(root)
		entries, err := os.ReadDir("/proc")
		check(t, err)
		total := exited
		for _, entry := range entries {
			pid, _ := strconv.Atoi(entry.Name())
			if parent, _ := processStat(pid); parent == root || pid == root {
				used, _ := processCPU(pid) // A child that exits now causes another attempt.
				total += used
			}
		}
		if _, after := processStat(root); after == exited {
			return total
		}
	}
}
