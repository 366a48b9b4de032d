package steps

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

// A move without a copy ID, which an earlier release has accepted, gives the files of both copies the same names. If both
// clusters use one storage, such twins can be one file. The names of the storages prove nothing, so HCP creates a marker
// volume through one cluster, and looks for it through the other.

// listingCacheTime is a little longer than an NFS client caches a directory by default. SMB clients cache it for less.
const listingCacheTime = 65 * time.Second

func isShared(c *hcp.Counterpart, disk hcp.VolumeID) bool {
	return slices.ContainsFunc(c.Comparisons, func(one hcp.StorageComparison) bool { return one.Volume == disk && one.IsShared })
}

// refuseSharedFiles keeps a move from overwriting its source.
func refuseSharedFiles(ctx context.Context, in saga.Input) saga.Result {
	res := compareStorage(ctx, in)
	isOneFile := func(c hcp.StorageComparison) bool { return c.IsShared }
	if res.Outcome != saga.Done || !slices.ContainsFunc(in.VM.Counterpart.Comparisons, isOneFile) {
		return res
	}
	return withHint(never(hcp.CodeConflict, "move_blocked", "the move would overwrite the VM's disks on a storage that both clusters use"),
		"an operator can start the move again, which gives the copies their own names")
}

// compareStorage completes Counterpart.Comparisons for twins, one disk after the other.
func compareStorage(ctx context.Context, in saga.Input) saga.Result {
	c := in.VM.Counterpart
	if c == nil || c.CopyID != in.VM.CopyID {
		return saga.Finish("")
	}
	remote, err := in.Mover.Remote(ctx)
	if err != nil {
		return saga.Fail(err)
	}
	if _, canMark := drivers.As[drivers.VolumeKeeper](remote.Driver); !canMark || !remote.IsSameKind {
		return saga.Finish("")
	}
	// The marker is stored like an independent volume, under an ID that no VM has.
	_, digits, _ := strings.Cut(string(c.Job), "_")
	m := storageMarker{here: in, there: in, name: "marker_" + digits[len(digits)/2:]}
	m.there.VM, m.there.Driver, m.there.Token.VM = in.VM.Switched(), remote.Driver, hcp.VMID("vm_"+digits)
	disks := []hcp.VolumeID{drivers.BootDisk}
	for _, v := range c.Volumes {
		disks = append(disks, v.ID)
	}
	for _, disk := range disks {
		i := slices.IndexFunc(c.Comparisons, func(one hcp.StorageComparison) bool { return one.Volume == disk })
		switch {
		case i >= 0 && !c.Comparisons[i].IsDecided:
			return m.decide(ctx, c.Comparisons[i])
		case i >= 0 && c.Comparisons[i].Marked != "":
			return m.remove(ctx, c.Comparisons[i])
		case i < 0 && (disk == drivers.BootDisk || in.VM.VolumeAt(disk) >= 0):
			storage, err := storageOf(ctx, m.there, disk)
			if err != nil {
				return saga.Fail(err)
			}
			return storeComparison(hcp.StorageComparison{Volume: disk, Marked: storage})
		}
	}
	return saga.Finish("")
}

// storageOf returns the recorded storage of a volume, and otherwise that of the boot disk or of the VM's pool.
func storageOf(ctx context.Context, in saga.Input, disk hcp.VolumeID) (string, error) {
	if i := in.VM.VolumeAt(disk); i >= 0 && in.VM.Volumes[i].Storage != "" {
		return in.VM.Volumes[i].Storage, nil
	}
	keeper, can := drivers.As[drivers.VolumeKeeper](in.Driver)
	if !can {
		return "", lacks(hcp.CapIndependentVolumes).Err
	}
	want := drivers.VolumePlacement{Pool: in.VM.Pool, SizeGiB: 1}
	if in.VM.Ref != nil {
		obs, err := in.Driver.Get(ctx, *in.VM.Ref)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return "", err
		}
		if reader, canRead := drivers.As[drivers.DiskReader](in.Driver); canRead && obs.Marked(in.VM.ID) {
			want.Near = obs.Ref
			if h, err := reader.Hardware(drivers.WithVolumesOf(ctx, in.VM), in.VM.ID, obs.Ref); err != nil || h.Storage != "" {
				return h.Storage, err
			}
		}
	}
	return moveplan.PlaceInVMPool(ctx, keeper, want)
}

// storageMarker is an empty volume that is created there, on the counterpart's cluster, and looked for here.
type storageMarker struct {
	here, there saga.Input
	name        string
}

// at restricts a call to the marker in one storage.
func (m storageMarker) at(ctx context.Context, storage string) context.Context {
	return drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: m.name, Storage: storage, IsUnwanted: true}})
}

func (m storageMarker) isIn(ctx context.Context, d drivers.Driver, storage string) (bool, error) {
	manager, can := drivers.As[drivers.DiskManager](d)
	if !can {
		return false, lacks(hcp.CapDisks).Err
	}
	found, err := manager.Volumes(m.at(ctx, storage), m.there.Token.VM, hcp.ProviderRef{})
	return len(found) > 0, err
}

func (m storageMarker) decide(ctx context.Context, c hcp.StorageComparison) saga.Result {
	switch exists, err := m.isIn(ctx, m.there.Driver, c.Marked); {
	case err != nil:
		return saga.Fail(err)
	case !exists:
		keeper, _ := drivers.As[drivers.VolumeKeeper](m.there.Driver)
		return pursue(ctx, m.there, hcp.AimMade+":marker", func() (drivers.Task, error) {
			return keeper.CreateVolumeIn(m.at(ctx, c.Marked), m.there.Token, c.Marked, m.name, 1)
		}, notSo("does not exist"))
	}
	began := m.here.Now()
	own, err := storageOf(ctx, m.here, c.Volume)
	if err == nil {
		c.IsShared, err = m.isIn(ctx, m.here.Driver, own)
	}
	if err != nil {
		return saga.Fail(err)
	}
	switch {
	case c.IsShared:
	case c.LookUntil.IsZero():
		c.LookUntil = began.Add(listingCacheTime)
		return storeComparison(c)
	case began.Before(c.LookUntil):
		return saga.Repeat(min(pause(m.here.Round), c.LookUntil.Sub(began)))
	}
	c.IsDecided = true
	return storeComparison(c)
}

func (m storageMarker) remove(ctx context.Context, c hcp.StorageComparison) saga.Result {
	switch exists, err := m.isIn(ctx, m.there.Driver, c.Marked); {
	case err != nil:
		return saga.Fail(err)
	case exists:
		manager, _ := drivers.As[drivers.DiskManager](m.there.Driver)
		return pursue(ctx, m.there, hcp.AimGone+":marker", func() (drivers.Task, error) {
			return manager.DeleteVolume(m.at(ctx, c.Marked), m.there.Token, hcp.ProviderRef{}, m.name)
		}, notSo("still exists"))
	}
	c.Marked = ""
	return storeComparison(c)
}

// storeComparison also records the storage of a volume that lacks one, so that nothing else with its name is deleted.
func storeComparison(made hcp.StorageComparison) saga.Result {
	return saga.Result{Outcome: saga.Journal, Change: saga.Change{Edit: func(vm *hcp.VM) {
		c := *vm.Counterpart
		others := slices.DeleteFunc(slices.Clone(c.Comparisons), func(one hcp.StorageComparison) bool { return one.Volume == made.Volume })
		c.Comparisons, c.Volumes = append(others, made), slices.Clone(c.Volumes)
		for i, v := range c.Volumes {
			if v.ID == made.Volume {
				c.Volumes[i].Storage = cmp.Or(v.Storage, made.Marked)
			}
		}
		vm.Counterpart = &c
	}}}
}
