package drivertest

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// All in Env.Require makes every rule required.
const All = "*"

// Installation is the installation ID of the suite's machines. It keeps an HCP that manages
// the same cluster from taking them for its own.
const Installation = "drivertest"

// Call names a method of a driver that changes a machine.
type Call string

const (
	CallCreate Call = "create"
	CallStart  Call = "start"
	CallStop   Call = "stop"
	CallDelete Call = "delete"
	// Those of the optional interfaces, for drivers that have them.
	CallResize         Call = "resize"
	CallGrow           Call = "grow"
	CallSnapshot       Call = "snapshot"
	CallDeleteSnapshot Call = "delete_snapshot"
	CallCreateVolume   Call = "create_volume"
	CallAttach         Call = "attach"
	CallDetach         Call = "detach"
	CallGrowVolume     Call = "grow_volume"
	CallCopyVolume     Call = "copy_volume"
	CallPause          Call = "pause"
	CallSuspend        Call = "suspend"
	CallResume         Call = "resume"
)

// Env is what a driver gives to the suite.
type Env struct {
	// Open opens the driver on the peer's cluster. It is called several times on the
	// same cluster, and the drivers live side by side. The suite closes what it opens.
	Open func(t testing.TB) drivers.Driver
	// Image is the artefact to create from, or "" when the peer has none of that
	// firmware. One for BIOS must exist.
	Image func(hcp.Firmware) string

	// Sizes of the machines; 1 vCPU, 128 MiB, 1 GiB when zero.
	Sizes    hcp.Sizes
	Networks []string
	Pool     string
	SSHKeys  []string
	UserData []byte
	// OtherPool is a second drivers.VolumePlacement.Pool, which the rules about storage migration need.
	OtherPool string

	// Wait bounds a provider task, Boot the time until a started machine has an
	// address or obeys a graceful stop; 10 s each when zero. Poll is the pause between
	// two looks; 20 ms when zero.
	Wait, Boot, Poll time.Duration
	// Creates is how many machines ConcurrentCreatesAllSucceed makes; 8 when zero.
	Creates int

	// GrowsBIOSDiskOffline is set for a hypervisor that cannot extend the boot disk of a running
	// BIOS machine. The rule then demands that refusal, and grows the disk of a running UEFI machine.
	GrowsBIOSDiskOffline bool
	// Streams is set for a driver that answers a drivers.RawRead. Its backups and restores must then use no scratch space.
	Streams bool

	// Require names rules (or All) that must not be skipped.
	Require []string
	// Differs names rules that this driver is known to break, with reason and issue; they are skipped even if required.
	Differs map[string]string

	Hooks Hooks
}

// Hooks are what only the peer can do. Each may be nil; the rules that need it
// are then skipped.
type Hooks struct {
	// CutBefore cuts the connection of the next such call before it has an effect,
	// CutAfter after its effect (or after its task has begun) and before its answer. The
	// suite makes that call next, and only forced stops.
	CutBefore, CutAfter func(t testing.TB, call Call)
	// Stranger puts a machine without any marker, powered off, under ref, where nothing
	// is now. The hook removes it when t ends.
	Stranger func(t testing.TB, ref hcp.ProviderRef)
	// StrangeDisk puts a disk of that many GiB on the machine under ref, as somebody does
	// by hand who does not know HCP.
	StrangeDisk func(t testing.TB, ref hcp.ProviderRef, gib int)
	// DeleteKeepingVolumes and DeleteWithVolumes delete the stopped machine under ref past the driver. A peer has those
	// that its hypervisor offers.
	DeleteKeepingVolumes, DeleteWithVolumes func(t testing.TB, ref hcp.ProviderRef)
	// Serials are the serial numbers of the disks that the guest under ref sees.
	Serials func(t testing.TB, ref hcp.ProviderRef) []string
	// Exists reports, past the driver, whether there is a machine under ref.
	Exists func(t testing.TB, ref hcp.ProviderRef) bool
	// Count reports, past the driver, how many machines carry the marker.
	Count func(t testing.TB, vm hcp.VMID) int
	// Down makes the provider unreachable, Up reachable again.
	Down, Up func(t testing.TB)
	// HostDown cuts off one host of the cluster, the one of ref, and returns its name as
	// Inventory reports it; HostUp brings it back.
	HostDown func(t testing.TB, ref hcp.ProviderRef) string
	HostUp   func(t testing.TB, host string)
	// OtherStorageDown takes a storage offline that can hold disks but that the suite's machines
	// and volumes do not use, until t ends.
	OtherStorageDown func(t testing.TB)
	// Maintenance puts the host of ref into the hypervisor's maintenance mode until t ends, and
	// returns its name. No machine runs on it.
	Maintenance func(t testing.TB, ref hcp.ProviderRef) string
	// RebootHost cuts the power of the host of ref and boots it again. When it returns, the host
	// is reachable and has been up for less time than before.
	RebootHost func(t testing.TB, ref hcp.ProviderRef)
	// IOError makes the hypervisor pause the running machine under ref for a failed write. The
	// storage works again when the hook returns.
	IOError func(t testing.TB, ref hcp.ProviderRef)
	// GuestWrite fills the first GuestWriteBytes of the boot disk or a data volume of the running VM with one byte, as
	// its guest would. Without it, the rules about exports run with an idle guest.
	GuestWrite func(t testing.TB, ref hcp.ProviderRef, volume string, pattern byte)
	// Sessions counts the sessions that are open at the provider.
	Sessions func(t testing.TB) int
	// Changes counts the changes that calls have made at the provider. Logins and logouts are not changes.
	Changes func(t testing.TB) int
	// Slow makes the next reads take longer than a test waits, until Fast.
	Slow, Fast func(t testing.TB)
	// Secrets are words that no tenant may read: host names, addresses, URLs.
	Secrets []string
}

func (e *Env) defaults() {
	if e.Sizes == (hcp.Sizes{}) {
		e.Sizes = hcp.Sizes{VCPUs: 1, MemoryMiB: 128, DiskGiB: 1}
	}
	set := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	set(&e.Wait, 10*time.Second)
	set(&e.Boot, 10*time.Second)
	set(&e.Poll, 20*time.Millisecond)
	if e.Creates == 0 {
		e.Creates = 8
	}
}
