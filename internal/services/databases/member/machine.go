package member

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// Machine is what the settings depend on besides the document.
type Machine struct {
	Memory, Disk int64 // in bytes
	IsNearlyFull bool
}

// Measure needs the previous measurement, so that a volume at the threshold does not alternate between two states.
func Measure(previous Machine) (Machine, error) {
	info, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return previous, err
	}
	var kib int64
	if _, err := fmt.Sscanf(string(info), "MemTotal: %d", &kib); err != nil {
		return previous, err
	}
	size, free, err := DiskSpace()
	if err != nil {
		return previous, err
	}
	reserve := min(max(size/10, 128<<20), 5<<30)
	if previous.IsNearlyFull {
		reserve += reserve / 2
	}
	return Machine{Memory: kib << 10, Disk: size, IsNearlyFull: free < reserve}, nil
}

// DiskSpace is that of the data volume.
func DiskSpace() (size, free int64, err error) {
	var stat syscall.Statfs_t
	err = syscall.Statfs(agent.DataDir, &stat)
	block := uint64(stat.Bsize)
	return int64(stat.Blocks * block), int64(stat.Bavail * block), err
}

// IsAbsent is false if in doubt.
func IsAbsent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
