package proxmox_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestAVolumeIsNotGoneWhileAStoreIsSilent(t *testing.T) {
	// What is not found may lie where nobody answers: "already absent" would leave it
	// there for good, and nobody would pay for it.
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	down := true
	other := ""
	for _, n := range l.peer.Nodes {
		if n != ref.Host {
			other = n
		}
	}
	ok(t, l.ctl.Host(t.Context(), simapi.HostRequest{Name: other, Down: &down}))
	_, err := l.DeleteVolume(t.Context(), tok(spec.VM), ref, "vol_1")
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
	_, err = l.Volumes(t.Context(), spec.VM, ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")

	// One that is found is found, whoever is silent.
	task, err := l.CreateVolume(t.Context(), tok(spec.VM), ref, "vol_1", 1)
	ok(t, l.over(l.Driver, task, err))
	task, err = l.DeleteVolume(t.Context(), tok(spec.VM), ref, "vol_1")
	if ok(t, l.over(l.Driver, task, err)); task.Note != "" {
		t.Errorf("the delete has note %q", task.Note)
	}
}

func TestAVolumeIsInUseWhateverTheRefSays(t *testing.T) {
	// Proxmox deletes an image under a running machine. The ref that came with the call
	// was an old one, under which there is nothing any more.
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	task, err := l.CreateVolume(t.Context(), tok(spec.VM), ref, "vol_1", 1)
	ok(t, l.over(l.Driver, task, err))
	task, err = l.AttachVolume(t.Context(), tok(spec.VM), ref, "vol_1")
	ok(t, l.over(l.Driver, task, err))
	old := l.prepared(l.spec())
	_, err = l.DeleteVolume(t.Context(), tok(spec.VM), old, "vol_1")
	l.refuse(err, hcp.CodeConflict, "attached")
	want := drivers.Volume{Name: "vol_1", SizeGiB: 1, IsAttached: true, IsOurs: true, Storage: "shared"}
	if list, err := l.Volumes(t.Context(), spec.VM, ref); err != nil || len(list) != 1 || list[0] != want {
		t.Errorf("the volumes are %+v: %v", list, err)
	}
}
