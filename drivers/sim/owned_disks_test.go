package sim_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// A delete destroyed every attached disk, including one that was added after the adoption.
func TestDeleteDestroysOnlyRecordedDisks(t *testing.T) {
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	url, ctl := peer(t, sim.ServerConfig{Data: t.TempDir()})
	d := open(t, url, nil)
	defer func() { check(nil, d.Close()) }()
	ids, err := ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "create"})
	check(nil, err)
	adopter, ref := d.(drivers.Adopter), hcp.ProviderRef{ID: ids[0]}
	tok := drivers.Token{VM: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}

	check(ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "add_disk", VM: ref.ID, GiB: 2}))
	check(adopter.Mark(t.Context(), tok, ref, drivers.Spec{VM: tok.VM}, ""))
	check(ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "add_disk", VM: ref.ID, GiB: 3}))
	check(adopter.Unmark(t.Context(), tok, ref))
	check(adopter.Mark(t.Context(), tok, ref, drivers.Spec{VM: tok.VM, RestoresMarker: true}, ""))

	var reported []string
	check(d.Delete(drivers.WithKeptDisks(t.Context(), func(disks []string) error { reported = disks; return nil }), tok, ref))
	list, err := ctl.List(t.Context())
	check(nil, err)
	if len(list.Volumes) != 1 || list.Volumes[0].GiB != 3 || !slices.Equal(reported, []string{list.Volumes[0].ID}) {
		t.Errorf("the delete reported %q and left %+v, want the disk of 3 GiB", reported, list.Volumes)
	}
}
