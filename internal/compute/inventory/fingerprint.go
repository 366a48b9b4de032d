package inventory

import (
	"hash/maphash"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// seed is random, so that a guest cannot choose addresses that hide a change.
var seed = maphash.MakeSeed()

// Hash returns a digest of a value and of addresses. It is valid only in this process, and is never 0.
func Hash[T comparable](value T, addresses ...hcp.Address) uint64 {
	type link struct {
		previous uint64
		address  hcp.Address
	}
	sum := maphash.Comparable(seed, value)
	for _, a := range addresses {
		sum = maphash.Comparable(seed, link{sum, a})
	}
	return max(sum, 1)
}

// fingerprint covers all of an observation except its time.
func fingerprint(o drivers.Observation) uint64 {
	return Hash(struct {
		texts [8]string
		sizes [4]int
		flags [7]bool
		times [2]int64
	}{
		[...]string{o.Ref.ID, o.Ref.Host, string(o.VM), o.Name, string(o.Power), o.Installation, o.LockedBy, o.HostBoot.ID},
		[...]int{o.VCPUs, o.MemoryMiB, o.DiskGiB, o.Disks},
		[...]bool{o.Locked, o.IOError, o.HAManaged, o.HAFailed, o.Crashed, o.StoppedByHost, o.Retired},
		// HostBoot.Follows also ignores differences below a minute.
		[...]int64{o.HostBoot.At.Truncate(time.Minute).Unix(), o.PanickedAt.UnixMilli()},
	}, o.Addresses...)
}
