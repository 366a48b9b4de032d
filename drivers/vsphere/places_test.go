package vsphere_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// A machine that DRS moves stays ours, and is found where it is.
func TestAMoveBehindOurBackChangesNothing(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	for _, host := range l.peer.Hosts {
		l.oob(simapi.OOBRequest{Verb: "migrate", VM: string(spec.VM), Host: host})
		o, err := l.Get(t.Context(), ref)
		if err != nil || o.Ref.Host != host || !o.Marked(spec.VM) || o.Power != hcp.PowerRunning {
			t.Errorf("on %s it is %+v: %v", host, o, err)
		}
	}
	task, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	ok(t, l.over(l.Driver, task, err))
}

// Two projects at once each get a folder and a pool, once; a datastore cluster is never a place by
// itself, and an empty one is no room and no index out of range (V17).
func TestFoldersPoolsAndDatastoreClusters(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	d := l.open(func(c *drivers.Config) {
		c.Options["per_project"], c.Options["pool_per_project"], c.Options["datastore"] = "yes", "yes", l.peer.Pod
	})
	ok(t, d.Check(t.Context()))
	for range 2 {
		for _, project := range []hcp.ProjectID{"prj_a", "prj_b"} {
			spec := l.spec()
			spec.Project = project
			ref := l.prepared(spec)
			ok(t, l.create(d, spec, ref))
			m, err := d.Describe(t.Context(), ref)
			ok(t, err)
			if len(m.Volumes) != 1 || m.Volumes[0].Name[:len("[LocalDS_1]")] != "[LocalDS_1]" {
				t.Errorf("the disks are %+v, want them on the member of %s", m.Volumes, l.peer.Pod)
			}
		}
	}
	empty := l.open(func(c *drivers.Config) { c.Options["datastore"] = l.peer.EmptyPod })
	spec := l.spec()
	_, err := empty.Create(t.Context(), tok(spec.VM), l.prepared(spec), spec)
	l.refuse(err, hcp.CodeNoCapacity, "no_room")
}

// A panic inside the simulator left its locks held, and the tests hung until they were killed.
func TestAPeerThatFallsOverEndsTheTestAtOnce(t *testing.T) {
	l := newLab(t, vspheretest.Options{MayFall: true}, nil)
	spec, ref := l.made()
	l.control("panic", struct{}{})
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	if err == nil {
		t.Error("the call succeeded")
	}
	l.until(l.peer.HasPanicked)
}

// One machine without a configuration, as those have whose datastore is gone, held up every
// create that was tried again, and every undo.
func TestAMachineThatCannotBeReadIsNotEverybodys(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	known, _ := l.made()
	next, never := l.spec(), l.spec()
	_, err := l.Find(t.Context(), known.VM) // it is seen before it goes dark
	ok(t, err)
	l.oob(simapi.OOBRequest{Verb: "darken", VM: l.oob(simapi.OOBRequest{Verb: "create"})[0]})
	l.oob(simapi.OOBRequest{Verb: "darken", VM: string(known.VM)})
	ok(t, l.create(l.Driver, next, l.prepared(next)))
	for what, d := range map[string]*vsphere.Driver{"the same driver": l.Driver, "one after a restart": l.open(nil)} {
		if refs, err := d.Find(t.Context(), next.VM); err != nil || len(refs) != 1 {
			t.Errorf("%s finds the machine as %v: %v", what, refs, err)
		}
		if refs, err := d.Find(t.Context(), never.VM); err != nil || len(refs) != 0 {
			t.Errorf("%s finds a machine that never was as %v: %v", what, refs, err)
		}
		refs, err := d.Find(t.Context(), known.VM)
		if !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
			t.Errorf("%s finds the machine that cannot be read as %v: %v", what, refs, err)
		}
	}
}

// A machine had lost its marker, and its data volume was destroyed under it.
func TestAVolumeThatAnyMachineHasStays(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	task, err := l.CreateVolume(t.Context(), tok(spec.VM), ref, "data", 1)
	ok(t, l.over(l.Driver, task, err))
	task, err = l.AttachVolume(t.Context(), tok(spec.VM), ref, "data")
	ok(t, l.over(l.Driver, task, err))
	l.oob(simapi.OOBRequest{Verb: "unmark", VM: string(spec.VM)})
	for _, at := range []hcp.ProviderRef{ref, {}} { // where it is known which machine that is, and where not
		_, err = l.DeleteVolume(t.Context(), tok(spec.VM), at, "data")
		l.refuse(err, hcp.CodeConflict, "attached")
	}
	list, err := l.ctl.List(t.Context())
	ok(t, err)
	if len(list.Volumes) != 1 {
		t.Errorf("the volumes are %+v, want the one", list.Volumes)
	}
}
