package proxmox_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// deaden ends the API of a node. The cluster still calls it online.
func (l *lab) deaden(node string, status int) {
	l.Helper()
	l.control("node", map[string]any{"name": node, "answer": status})
}

// New machines were placed on a node whose API was dead, as the cluster called it
// online, and waited there for hours while others had room.
func TestNoMachineIsPlacedOnASilentNode(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	dead := l.peer.Nodes[1:]
	for _, n := range dead {
		l.deaden(n, 595)
	}
	for range 4 {
		spec, ref := l.made()
		if ref.Host != l.peer.Nodes[0] {
			t.Errorf("%s is to be on %s, which is silent", spec.VM, ref.Host)
		}
	}
	// They are back in the choice as soon as they are heard again.
	for _, n := range dead {
		l.deaden(n, 0)
	}
	_, err := l.Probe(t.Context())
	ok(t, err)
	if ref := l.prepared(l.spec()); !slices.Contains(dead, ref.Host) {
		t.Errorf("the next machine is to be on %s, which has the least room", ref.Host)
	}
	for _, n := range l.peer.Nodes {
		l.deaden(n, 595)
	}
	spec := l.spec()
	_, err = l.Prepare(t.Context(), tok(spec.VM), spec, nil)
	if e := hcp.AsError(err); err == nil || e.Code != hcp.CodeProviderUnavailable && e.Code != hcp.CodeNoCapacity {
		t.Errorf("with all of them silent the answer is %v", err)
	}
}

// The node died after a machine had its place there, and before anything was made: the
// job waited for the node, and not a moment for another one.
func TestAPlaceOnADeadNodeIsGivenUp(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	elsewhere := func() (spec drivers.Spec, ref hcp.ProviderRef) {
		for {
			spec = l.spec()
			if ref = l.prepared(spec); ref.Host != l.peer.Nodes[0] { // that one has the image
				return spec, ref
			}
		}
	}
	spec, ref := elsewhere()
	l.deaden(ref.Host, 595)
	_, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeConflict, "ref_taken")
	again, err := l.Prepare(t.Context(), tok(spec.VM), spec, []string{ref.ID})
	if err != nil || again.Host == ref.Host || again.ID == ref.ID {
		t.Fatalf("after %+v the place is %+v (%v)", ref, again, err)
	}
	ok(t, l.create(l, spec, again))
	l.deaden(ref.Host, 0)
	_, err = l.Probe(t.Context())
	ok(t, err)

	// An answer was lost: the machine may yet appear, and the id stays the VM's.
	spec, ref = elsewhere()
	ok(t, l.ctl.Drop(t.Context(), simapi.OpClone, 1))
	_, err = l.Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeOutcomeUnknown, "connection_lost")
	l.deaden(ref.Host, 595)
	_, err = l.Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
	// So it does for a driver that does not know what the one before it sent.
	_, err = l.open(nil).Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
}
