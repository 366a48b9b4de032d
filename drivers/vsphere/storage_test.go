package vsphere_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// otherDatastore is the datastore that holds neither the templates nor, by default, any VM.
const otherDatastore = "LocalDS_1"

// done waits for a call that must succeed.
func (l *lab) done(task drivers.Task, err error) {
	l.Helper()
	ok(l, l.over(l.Driver, task, err))
}

func (l *lab) probe() hcp.ClusterInfo {
	l.Helper()
	info, err := l.Probe(l.Context())
	ok(l, err)
	return info
}

func (l *lab) records(records ...drivers.VolumeRecord) context.Context {
	return drivers.WithVolumeRecords(l.Context(), records)
}

// VS3: vSAN names the top directory of an attached disk by UUID, so a volume was shown as
// detached, attached twice, and deleted while the VM used it.
func TestVolumesOnVSAN(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	l.control("datastore", map[string]any{"name": l.peer.Datastore, "vsan": true})
	spec, ref := l.made()
	ctx, token := t.Context(), tok(spec.VM)
	expect := func(ref hcp.ProviderRef, gib int, isAttached bool) {
		t.Helper()
		want := []drivers.Volume{{Name: "data", SizeGiB: gib, IsAttached: isAttached, IsOurs: true, Storage: l.peer.Datastore}}
		if got, err := l.Volumes(ctx, spec.VM, ref); err != nil || !slices.Equal(got, want) {
			t.Fatalf("the volumes are %+v (%v), want %+v", got, err, want)
		}
	}
	l.done(l.CreateVolume(ctx, token, ref, "data", 1))
	l.done(l.AttachVolume(ctx, token, ref, "data"))
	l.done(l.AttachVolume(ctx, token, ref, "data"))
	if d, err := l.Describe(ctx, ref); err != nil || len(d.Volumes) != 2 || strings.Contains(d.Volumes[1].Name, "hcp-volumes") {
		t.Fatalf("the disks are %+v (%v), want the volume once, under a UUID", d.Volumes, err)
	}
	l.done(l.GrowVolume(ctx, token, ref, "data", 2))
	expect(ref, 2, true)
	for _, at := range []hcp.ProviderRef{ref, {}} {
		_, err := l.DeleteVolume(ctx, token, at, "data")
		l.refuse(err, hcp.CodeConflict, "attached")
	}
	l.done(l.TakeSnapshot(ctx, token, ref, "before", false))
	l.done(l.DetachVolume(ctx, token, ref, "data"))
	expect(ref, 2, false)
	_, err := l.DeleteVolume(ctx, token, ref, "data")
	l.refuse(err, hcp.CodeConflict, "in_snapshot")
	l.done(l.AttachVolume(ctx, token, ref, "data"))
	l.asAdmin(spec, ref).deleteKeeps()
	expect(hcp.ProviderRef{}, 2, false)
}

// VS4: one inaccessible datastore stopped all volume work, and the error blamed the hypervisor.
func TestAnOfflineDatastoreBlocksOnlyItsOwnVolumes(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	other := l.open(func(c *drivers.Config) { c.Options["volume_datastore"] = otherDatastore })
	l.done(l.CreateVolume(t.Context(), tok(spec.VM), ref, "here", 1))
	l.done(other.CreateVolume(t.Context(), tok(spec.VM), ref, "there", 1))
	moved := drivers.VolumeRecord{Name: "there", Storage: l.peer.Datastore}
	if got, err := l.Volumes(l.records(moved), spec.VM, ref); err != nil || len(got) != 2 || got[1].Storage != otherDatastore {
		t.Errorf("a volume that was moved is listed as %+v: %v", got, err)
	}

	l.control("datastore", map[string]any{"name": otherDatastore, "offline": true})
	// The driver learns of the outage first from a failed search, and then from a probe.
	for range 2 {
		for name, c := range map[string]struct {
			ctx       context.Context
			isBlocked bool
		}{
			"recorded on an online datastore":     {l.records(drivers.VolumeRecord{Name: "here", Storage: l.peer.Datastore}), false},
			"recorded without one, and found":     {l.records(drivers.VolumeRecord{Name: "here"}), false},
			"moved off the offline datastore":     {l.records(drivers.VolumeRecord{Name: "here", Storage: otherDatastore}), false},
			"gone from an online datastore":       {l.records(drivers.VolumeRecord{Name: "gone", Storage: l.peer.Datastore}), false},
			"new":                                 {l.records(drivers.VolumeRecord{Name: "next", IsNew: true}), false},
			"recorded on the offline datastore":   {l.records(drivers.VolumeRecord{Name: "there", Storage: otherDatastore}), true},
			"recorded without one, and not found": {l.records(drivers.VolumeRecord{Name: "there"}), true},
			"no records":                          {t.Context(), true},
		} {
			_, err := l.Volumes(c.ctx, spec.VM, ref)
			isOffline := drivers.IsLocal(err) && hcp.AsError(err).Reason == drivers.ReasonStorageOffline &&
				strings.Contains(hcp.AsError(err).Err.Error(), otherDatastore)
			if c.isBlocked && !isOffline || !c.isBlocked && err != nil {
				t.Errorf("%s: the list gives %v", name, err)
			}
		}
		if w := l.probe().Warnings; len(w) != 1 || !strings.Contains(w[0], otherDatastore) {
			t.Errorf("the warnings are %q", w)
		}
	}
	_, err := other.CreateVolume(l.records(drivers.VolumeRecord{Name: "next", IsNew: true}), tok(spec.VM), ref, "next", 1)
	l.refuse(err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
}

// vCenter reports a destroy as successful even if it could not remove a disk, and nobody was told.
func TestDeleteReportsDisksThatVCenterLeftBehind(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	_, disk := l.asAdmin(spec, ref).firstDisk()
	l.oob(simapi.OOBRequest{Verb: "pin_disks", VM: ref.ID})
	var reported []string
	ctx := drivers.WithKeptDisks(t.Context(), func(disks []string) error { reported = append(reported, disks...); return nil })
	task, err := l.Delete(ctx, tok(spec.VM), ref)
	ok(t, err)
	l.until(func() bool { st, err := l.Poll(ctx, task.Ref); return err == nil && st.State == drivers.TaskDone })
	if !slices.Equal(reported, []string{disk.FileName}) {
		t.Errorf("the delete reported %q, want %q", reported, disk.FileName)
	}
}
