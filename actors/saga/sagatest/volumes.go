package sagatest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Volume is a data volume as the hypervisor has it.
type Volume struct {
	Owner      hcp.VMID
	ID         hcp.VolumeID
	GiB        int
	IsAttached bool
}

// volumeOf asks for a new volume that is attached, or for something of the VM's first one.
func volumeOf(verb hcp.Verb, gib int) func(*World, hcp.VMID) {
	return func(w *World, id hcp.VMID) {
		wish := &hcp.VolumeWish{Name: "data", SizeGiB: gib, Attach: true}
		if verb != hcp.VerbCreateVolume {
			st, _ := w.VM(id)
			wish = &hcp.VolumeWish{ID: st.VM.Volumes[0].ID, SizeGiB: gib}
		}
		w.expect(w.Command(hcp.Command{Verb: verb, VM: id, Volume: wish}))
	}
}

// withVolume is a running VM that has one of 3 GiB.
func withVolume(isAttached bool) func(*World) hcp.VMID {
	return func(w *World) hcp.VMID {
		id := made(w, true)
		w.expect(w.Command(hcp.Command{Verb: hcp.VerbCreateVolume, VM: id, Volume: &hcp.VolumeWish{Name: "data", SizeGiB: 3, Attach: isAttached}}))
		w.Settle()
		return id
	}
}

// outlived is a VM that is deleted, and has left its volume.
func outlived(w *World) hcp.VMID {
	id := withVolume(true)(w)
	w.expect(w.Command(hcp.Command{Verb: hcp.VerbDelete, VM: id}))
	w.Settle()
	if e := w.EndOf(id); e.Lifecycle != hcp.LifecycleDeleted || e.Volumes != "data 3 detached" {
		w.fatalf("the volume did not outlive its VM: %+v", e)
	}
	return id
}

func shownVolumes(vm hcp.VM) string {
	var list []string
	for _, v := range vm.Volumes {
		list = append(list, fmt.Sprintf("%s %d %s", v.Name, v.SizeGiB, v.State))
	}
	return strings.Join(list, ", ")
}

// checkVolumes compares the records of a VM at rest with what there is.
func (w *World) checkVolumes(vm hcp.VM) (wrong []string) {
	all, err := w.home().Volumes()
	w.must(err)
	all = slices.DeleteFunc(all, func(v Volume) bool { return !w.isStoredFor(vm.ID, v) })
	for _, v := range vm.Volumes {
		i := slices.IndexFunc(all, func(o Volume) bool { return o.ID == v.ID && o.Owner == cmp.Or(v.CopyID, vm.ID) })
		switch {
		case i < 0 && v.State != hcp.VolumeMissing && v.State != hcp.VolumeUnknown, v.State == hcp.VolumeCreating:
			wrong = append(wrong, fmt.Sprintf("%s: the volume %s is %s, and there is none", vm.ID.Short(), v.Name, v.State))
		case i >= 0 && v.State != hcp.VolumeUnknown && (all[i].IsAttached != (v.State == hcp.VolumeAttached) || all[i].GiB != v.SizeGiB):
			wrong = append(wrong, fmt.Sprintf("%s: the volume %+v is really %+v", vm.ID.Short(), v, all[i]))
		}
		if i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	if len(all) > 0 {
		wrong = append(wrong, fmt.Sprintf("%s: nobody knows of the volumes %+v", vm.ID.Short(), all))
	}
	return append(wrong, w.checkMigratedVolumes(vm)...)
}

// isStoredFor reports whether a volume was created for the VM, or for its copy on the second cluster.
func (w *World) isStoredFor(vm hcp.VMID, v Volume) bool {
	return v.Owner == vm || w.second != nil && v.Owner == hcp.CopyIDFor(vm, w.second.id)
}

// clear removes the VMs and volumes that are left after a World.
func (w *World) clear(g *Ground) {
	machines, err := g.Machines()
	w.must(err)
	for _, m := range machines {
		if slices.Contains(w.vms, m.Marker) {
			w.must(g.Act("delete", m.ID))
		}
	}
	all, err := g.Volumes()
	w.must(err)
	for _, v := range all {
		isOurs := slices.ContainsFunc(w.vms, func(vm hcp.VMID) bool { return w.isStoredFor(vm, v) })
		if m, is := drivers.As[drivers.DiskManager](g.Driver); is && isOurs {
			_, err := m.DeleteVolume(context.Background(), drivers.Token{VM: v.Owner, Attempt: 1}, hcp.ProviderRef{}, string(v.ID))
			w.must(err)
		}
	}
}

var _ drivers.DiskManager = (*spy)(nil)

func (s *spy) Volumes(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]drivers.Volume, error) {
	return through(s, vm, "Volumes", false, nil, nil, func() ([]drivers.Volume, error) { return optional[drivers.DiskManager](s).Volumes(ctx, vm, ref) })
}

func (s *spy) CreateVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	return s.task(tok, "CreateVolume", func() (drivers.Task, error) {
		return optional[drivers.DiskManager](s).CreateVolume(free(ctx), tok, ref, name, gib)
	})
}

func (s *spy) AttachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return s.task(tok, "AttachVolume", func() (drivers.Task, error) {
		return optional[drivers.DiskManager](s).AttachVolume(free(ctx), tok, ref, name)
	})
}

func (s *spy) DetachVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return s.task(tok, "DetachVolume", func() (drivers.Task, error) {
		return optional[drivers.DiskManager](s).DetachVolume(free(ctx), tok, ref, name)
	})
}

func (s *spy) GrowVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, gib int) (drivers.Task, error) {
	return s.task(tok, "GrowVolume", func() (drivers.Task, error) {
		return optional[drivers.DiskManager](s).GrowVolume(free(ctx), tok, ref, name, gib)
	})
}

func (s *spy) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return s.task(tok, "DeleteVolume", func() (drivers.Task, error) {
		return optional[drivers.DiskManager](s).DeleteVolume(free(ctx), tok, ref, name)
	})
}
