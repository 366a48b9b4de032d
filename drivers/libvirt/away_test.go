package libvirt_test

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
)

// on is a machine on that host.
func (l lab) on(p peer) (drivers.Spec, hcp.ProviderRef) {
	l.Helper()
	s := l.spec(hcp.FirmwareBIOS)
	s.Host = p.name
	return s, l.create(s)
}

// isGone demands the positive answer that there is no such machine.
func (l lab) isGone(s drivers.Spec, ref hcp.ProviderRef) {
	l.Helper()
	if _, err := l.Get(l.Context(), ref); !hcp.IsCode(err, hcp.CodeNotFound) {
		l.Errorf("get of what is gone gave %v, want NOT_FOUND", err)
	}
	if refs, err := l.Find(l.Context(), s.VM); err != nil || len(refs) > 0 {
		l.Errorf("find of what is gone gave %v, %v", refs, err)
	}
}

// isUnknown demands that nobody says what became of the machine.
func (l lab) isUnknown(what string, ref hcp.ProviderRef) {
	l.Helper()
	if _, err := l.Get(l.Context(), ref); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		l.Errorf("%s: get gave %v, want PROVIDER_UNAVAILABLE", what, err)
	}
}

// While one host was away no delete on the others ended, no create was undone, and no volume
// was made.
func TestADeadHostHoldsUpNoOther(t *testing.T) {
	one, two := hosts(t)
	all := newLab(t, time.Minute, one, two) // cleans up, whatever the others know
	g := newGate(t, two.socket())
	open := func() lab {
		return lab{t, openAt(t, 20*time.Second, one.uri()+","+socketURI(two.name, g.path), nil)}
	}
	l := open()
	old, oldRef := all.on(one)
	_, movedRef := all.on(one)
	later, laterRef := all.on(one)
	beyond, beyondRef := all.on(two)
	_, err := l.Probe(t.Context())
	l.must(err, "probe")
	_, err = l.Inventory(t.Context(), func(drivers.Observation) error { return nil })
	l.must(err, "inventory")
	g.close()

	d := l.Driver.(*libvirt.Driver)
	_, err = d.CreateVolume(t.Context(), tok(old.VM, "create-volume"), oldRef, "data", 1)
	l.must(err, "create a volume")
	_, err = d.AttachVolume(t.Context(), tok(old.VM, "attach"), oldRef, "data")
	l.must(err, "attach a volume")
	l.remove(old, oldRef)
	l.isGone(old, oldRef)
	for _, ref := range []hcp.ProviderRef{oldRef, {}} {
		left, err := d.Volumes(t.Context(), old.VM, ref)
		if err != nil || len(left) != 1 {
			t.Errorf("the volume that was left is shown as %+v, %v", left, err)
		}
	}
	for _, note := range []string{"", drivers.NoteAlreadyAbsent} {
		task, err := d.DeleteVolume(t.Context(), tok(old.VM, "delete-volume"), hcp.ProviderRef{}, "data")
		if err != nil || task.Note != note {
			t.Errorf("delete of the volume gave %+v, %v, want note %q", task, err, note)
		}
	}
	fresh, freshRef := l.on(one)
	l.remove(fresh, freshRef)
	l.isGone(fresh, freshRef)

	// What may be on the silent host is not gone.
	l.isUnknown("a machine of the silent host", beyondRef)
	if refs, err := l.Find(t.Context(), beyond.VM); err == nil {
		t.Errorf("find of a machine of the silent host gave %v", refs)
	}
	one.virsh(t, "undefine", movedRef.ID)
	l.isUnknown("a machine that somebody may have moved to the silent host", movedRef)

	// A driver that never heard the host knows what it does itself.
	restarted := open()
	restarted.remove(later, laterRef)
	restarted.isGone(later, laterRef)
	restarted.isUnknown("a machine of before the restart", movedRef)
	refused := restarted.spec(hcp.FirmwareBIOS)
	refused.Host = one.name
	ref, err := restarted.Prepare(t.Context(), tok(refused.VM, "prepare"), refused, nil)
	restarted.must(err, "prepare")
	refused.Networks = []string{"no-such-network"}
	if _, err := restarted.Create(t.Context(), tok(refused.VM, "create"), ref, refused); err == nil {
		t.Error("a create without its network succeeded")
	}
	restarted.isGone(refused, ref)
}

// A host was taken out of the cluster's endpoint: its machines counted as deleted, and ran on.
func TestAHostThatWasTakenOutKeepsItsMachines(t *testing.T) {
	one, two := hosts(t)
	s, ref := newLab(t, time.Minute, one, two).on(two)
	without := newLab(t, time.Minute, one)
	_, err := without.Inventory(t.Context(), func(drivers.Observation) error { return nil })
	without.must(err, "inventory")
	without.isUnknown("a machine of a host that was taken out", ref)
	if task, err := without.Delete(t.Context(), tok(s.VM, "delete"), ref); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("delete of it gave %+v, %v, want PROVIDER_UNAVAILABLE", task, err)
	}
	renamed := lab{t, openAt(t, time.Minute, one.uri()+","+socketURI("another", two.socket()), nil)}
	if o := renamed.get(ref); o.Ref.Host != "another" || !o.Marked(s.VM) {
		t.Errorf("under the host's new name the machine is %+v", o)
	}
	renamed.remove(s, ref)
	renamed.isGone(s, ref)
}
