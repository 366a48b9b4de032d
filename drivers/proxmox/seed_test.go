package proxmox_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// The number of a machine was given to a stranger before the VM was deleted: the disc
// with the tenant's user data stayed for good.
func TestADiscGoesWithItsVMWhoeverHasTheNumber(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "recycle", VM: ref.ID})
	ok(t, err)
	_, err = l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeConflict, "foreign_object")
	l.noFiles(spec.VM)
	if o, err := l.Get(t.Context(), ref); err != nil || o.VM != "" {
		t.Errorf("the stranger shows as %+v (%v)", o, err)
	}
}

// A machine had moved to another node before it was deleted: its disc stayed on the old
// one's own storage.
func TestADiscIsRemovedFromTheNodeThatTheMachineLeft(t *testing.T) {
	for name, isDeletedByHand := range map[string]bool{"deleted by HCP": false, "deleted by hand": true} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, nil)
			spec, ref := l.made()
			other := l.peer.Nodes[0]
			if other == ref.Host {
				other = l.peer.Nodes[1]
			}
			_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "migrate", VM: ref.ID, Host: other})
			ok(t, err)
			o, err := l.Get(t.Context(), ref)
			if err != nil || o.Ref.Host != other {
				t.Fatalf("the machine is at %+v (%v)", o.Ref, err)
			}
			if isDeletedByHand {
				_, err = l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: ref.ID})
				ok(t, err)
			}
			task, err := l.Delete(t.Context(), tok(spec.VM), o.Ref)
			ok(t, l.over(l, task, err))
			l.noFiles(spec.VM)
		})
	}
}

// An administrator's copy of a machine was adopted and then deleted. A copy has the
// original's disc in its drive: the original lost it, and could not start any more.
func TestACopyDoesNotTakeTheOriginalsDiscAway(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	w := l.wire(t)
	if r := w.do("POST", w.machines()[ref.ID]+"/clone", "newid=900", "full=1"); w.exit(r) != "OK" {
		t.Fatalf("the copy: %+v", r)
	}
	copied, other := hcp.ProviderRef{ID: "900", Host: ref.Host}, l.spec()
	_, err := l.Mark(t.Context(), tok(other.VM), copied, other, spec.VM)
	ok(t, err)
	task, err := l.Delete(t.Context(), tok(other.VM), copied)
	ok(t, l.over(l, task, err))
	list, err := l.ctl.List(t.Context())
	ok(t, err)
	if !slices.ContainsFunc(list.Volumes, func(v simapi.Volume) bool {
		return strings.Contains(v.ID, strings.TrimPrefix(string(spec.VM), "vm_")+"-")
	}) {
		t.Error("the disc of the original is gone")
	}
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	if ok(t, l.over(l, task, err)); task.Note == drivers.NoteAlreadyAbsent {
		t.Error("the original was gone")
	}
	l.noFiles(spec.VM)
}
