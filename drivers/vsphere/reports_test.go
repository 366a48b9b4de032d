package vsphere_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// Failures that others had in public with their tools for vSphere, as tests of this
// driver. What the whole system must show stands in tests/e2e.

// The clone was done, its task forgotten, and every later pass cloned again: "the name
// exists", for ever. Or a second clone began while the first ran, as nothing showed yet.
func TestV01_V02_ACloneThatRunsIsNotBegunAgain(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpClone, 1))
	_, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	ok(t, err)
	// The process died before it could write the task down; the next one knows nothing.
	next := l.open(nil)
	again := tok(spec.VM)
	again.Attempt = 2
	for range 3 {
		_, err = next.Create(t.Context(), again, ref, spec)
		l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	}
	_, err = l.ctl.Release(t.Context(), simapi.OpClone)
	ok(t, err)
	l.until(func() bool { _, err := next.Get(t.Context(), ref); return err == nil })
	task, err := next.Create(t.Context(), again, ref, spec)
	ok(t, err)
	if task.Note != drivers.NoteAlreadyThere || l.effects(simapi.OpClone) != 1 || l.machines(spec.VM) != 1 {
		t.Errorf("the second create has note %q; %d clones were made, %d machines are there", task.Note, l.effects(simapi.OpClone), l.machines(spec.VM))
	}
}

// A clone took 48 minutes; the client gave up, and the machine belonged to nobody.
func TestV03_ALateCloneIsFoundByItsMarker(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	ok(t, l.ctl.Delay(t.Context(), simapi.OpClone, 300*time.Millisecond))
	ok(t, l.ctl.CommitThenDrop(t.Context(), simapi.OpClone, 1))
	_, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeOutcomeUnknown, "connection_lost")
	l.until(func() bool {
		refs, err := l.Find(t.Context(), spec.VM)
		ok(t, err)
		return len(refs) == 1 && refs[0].ID == ref.ID
	})
	ok(t, l.create(l.Driver, spec, ref))
	if n := l.machines(spec.VM); n != 1 {
		t.Errorf("%d machines are there", n)
	}
}

// Fifty passes each sent a power-on, and the later ones failed.
func TestV04_ManyStartsAreOne(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	var wg sync.WaitGroup
	errs := make([]error, 50)
	for i := range errs {
		wg.Go(func() {
			task, err := l.Start(t.Context(), tok(spec.VM), ref)
			if err == nil && !task.Done {
				for {
					st, perr := l.Poll(t.Context(), task.Ref)
					if perr == nil && st.State != drivers.TaskRunning {
						if st.Err != nil {
							err = st.Err
						}
						break
					}
				}
			}
			errs[i] = err
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil && !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
			t.Errorf("a start beside others: %v", err)
		}
	}
	if n := l.effects(simapi.OpPowerOn); n != 1 || l.power(ref) != hcp.PowerRunning {
		t.Errorf("the machine was started %d times", n)
	}
}

// A guest took longer than five minutes to go down, or never did, and the tool cut it off.
func TestV09_AGuestThatNeverStopsIsNotCutOff(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	l.until(func() bool { o, err := l.Get(t.Context(), ref); return err == nil && len(o.Addresses) > 0 })
	l.oob(simapi.OOBRequest{Verb: "harden", VM: string(spec.VM)})
	for range 5 {
		_, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopGraceful)
		ok(t, err)
	}
	if p := l.power(ref); p != hcp.PowerRunning {
		t.Errorf("the machine is %s after it was only asked", p)
	}
	l.oob(simapi.OOBRequest{Verb: "deafen", VM: string(spec.VM)})
	_, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopGraceful)
	l.refuse(err, hcp.CodeUnavailable, "tools_silent")
	task, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	ok(t, l.over(l.Driver, task, err))
	if p := l.power(ref); p != hcp.PowerStopped {
		t.Errorf("the machine is %s after it was cut off", p)
	}
}

// A change that the machine's state does not allow was written down as done.
func TestV11_AChangeThatIsRefusedSaysWhichStateItNeeds(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	_, err := l.Resize(t.Context(), tok(spec.VM), ref, 2, 256)
	l.refuse(err, hcp.CodeConflict, "not_stopped")
	if o, err := l.Get(t.Context(), ref); err != nil || o.VCPUs != 1 || o.MemoryMiB != 128 {
		t.Errorf("the machine is %+v: %v", o, err)
	}
}

// Two processes thought that a VM was theirs: the id of its machine was overwritten, and each
// pass cloned again.
func TestV14_WhoeverLostTheVMMakesNoSecondMachine(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	newer := l.open(nil)
	spec := l.spec()
	ref := l.prepared(spec)
	if again, err := newer.Prepare(t.Context(), tok(spec.VM), spec, nil); err != nil || again != ref {
		t.Errorf("two processes chose %v and %v for one VM: %v", ref, again, err)
	}
	// The older one has looked and is about to send when the other is done.
	late := drivers.WithPermit(t.Context(), func() error {
		ok(t, l.create(newer, spec, ref))
		return hcp.Errorf(hcp.CodeUnavailable, "no_lease", "the lease is over")
	})
	_, err := l.Create(late, tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeUnavailable, "no_lease")
	task, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	ok(t, err)
	if task.Note != drivers.NoteAlreadyThere || l.effects(simapi.OpClone) != 1 || l.machines(spec.VM) != 1 {
		t.Errorf("the next create has note %q; %d clones were made, %d machines are there", task.Note, l.effects(simapi.OpClone), l.machines(spec.VM))
	}
}

// A vCenter copied a template without the keys that say whose the copy is; it was nobody's,
// and the next try found its id taken.
func TestACopyWithoutItsMarkerIsKnownAndGetsIt(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	task, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	ok(t, l.over(l.Driver, task, err))
	l.oob(simapi.OOBRequest{Verb: "unmark", VM: string(spec.VM)})
	if refs, err := l.Find(t.Context(), spec.VM); err != nil || len(refs) != 1 || refs[0].ID != ref.ID || l.machines(spec.VM) != 0 {
		t.Errorf("find shows %v: %v", refs, err)
	}
	ok(t, l.create(l.Driver, spec, ref))
	if l.machines(spec.VM) != 1 || l.effects(simapi.OpClone) != 1 {
		t.Errorf("%d machines have the marker, %d were cloned", l.machines(spec.VM), l.effects(simapi.OpClone))
	}
	// One that was in use and has no marker now is somebody else's affair.
	l.oob(simapi.OOBRequest{Verb: "unmark", VM: string(spec.VM)})
	_, err = l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeConflict, "foreign_object")
}

// A look-up by uuid hit several machines, and the wrong one was switched off.
func TestV12_TwoMachinesWithOneUUIDAreTouchedByNoVerb(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	l.oob(simapi.OOBRequest{Verb: "twin", VM: string(spec.VM)})
	for what, do := range map[string]func() error{
		"start":  func() error { _, err := l.Start(t.Context(), tok(spec.VM), ref); return err },
		"stop":   func() error { _, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce); return err },
		"delete": func() error { _, err := l.Delete(t.Context(), tok(spec.VM), ref); return err },
		"resize": func() error { _, err := l.Resize(t.Context(), tok(spec.VM), ref, 2, 256); return err },
		"create": func() error { _, err := l.Create(t.Context(), tok(spec.VM), ref, spec); return err },
		"get":    func() error { _, err := l.Get(t.Context(), ref); return err },
	} {
		if err := do(); !hcp.IsCode(err, hcp.CodeConflict) || hcp.AsError(err).Reason != "duplicate" {
			t.Errorf("%s with two machines of one uuid: %v", what, err)
		}
	}
	refs, err := l.Find(t.Context(), spec.VM)
	if err != nil || len(refs) != 2 {
		t.Errorf("find shows %v, want both: %v", refs, err)
	}
}

// A clone to another cluster took the template's host; a datastore cluster without room
// ended in an index out of range.
func TestV17_APlaceThatDoesNotExistIsNamed(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	d := l.open(func(c *drivers.Config) { c.Options["datastore"] = "elsewhere" })
	spec := l.spec()
	_, err := d.Create(t.Context(), tok(spec.VM), l.prepared(spec), spec)
	l.refuse(err, hcp.CodeProviderUnavailable, "misconfigured")
	if e := hcp.AsError(err); len(e.Fields) != 1 || !strings.Contains(e.Fields[0].Detail, l.peer.Datastore) {
		t.Errorf("the error does not say what there is: %+v", e.Fields)
	}
	spec.DiskGiB = 1 << 30
	full := l.open(func(c *drivers.Config) { c.Options["datastore"] = l.peer.Datastore })
	_, err = full.Create(t.Context(), tok(spec.VM), l.prepared(spec), spec)
	l.refuse(err, hcp.CodeNoCapacity, "no_room")
}

// "Permission denied", without a word on which privilege was missing, and where.
func TestV19_AMissingPrivilegeIsNamedToOperatorsOnly(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	ok(t, l.Check(t.Context()))
	l.control("lack", map[string]any{"privilege": "VirtualMachine.Interact.PowerOn"})
	l.control("lack", map[string]any{"privilege": "VirtualMachine.State.CreateSnapshot"})
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "forbidden")
	if e := hcp.AsError(err); strings.Contains(e.Message, "Interact") || !strings.Contains(e.Err.Error(), "VirtualMachine.Interact.PowerOn") {
		t.Errorf("tenants read %q, operators %q", e.Message, e.Err)
	}
	err = l.Check(t.Context())
	l.refuse(err, hcp.CodeProviderUnavailable, "forbidden")
	e := hcp.AsError(err)
	if !slices.ContainsFunc(e.Fields, func(f hcp.FieldError) bool {
		return f.Reason == "missing_privilege" && strings.Contains(f.Detail, "VirtualMachine.Interact.PowerOn on the VM folder")
	}) || len(e.Fields) != 1 {
		t.Errorf("the check names %+v", e.Fields)
	}
	info, err := l.Probe(t.Context()) // it has machines of ours: they go on
	ok(t, err)
	if info.Capabilities.Has(hcp.CapSnapshot) || !info.Capabilities.Has(hcp.CapConsole) {
		t.Errorf("the capabilities are %+v", info.Capabilities)
	}
}

// The chosen host was gone when the clone began.
func TestV23_AHostThatIsAwayGetsNoMachine(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	isDown := true
	for _, h := range l.peer.Hosts[:2] {
		ok(t, l.ctl.Host(t.Context(), simapi.HostRequest{Name: h, Down: &isDown}))
	}
	for range 3 {
		spec, ref := l.made()
		o, err := l.Get(t.Context(), ref)
		ok(t, err)
		if o.Ref.Host != l.peer.Hosts[2] || !o.Marked(spec.VM) {
			t.Errorf("the machine is on %q", o.Ref.Host)
		}
	}
}

// A delete took the disks along that somebody else had put on the machine.
func TestDisksOfOthersOutliveTheMachine(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.oob(simapi.OOBRequest{Verb: "add_disk", VM: string(spec.VM), GiB: 3})
	task, err := l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "one", false) // it needs the disk, too
	ok(t, l.over(l.Driver, task, err))
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l.Driver, task, err))
	list, err := l.ctl.List(t.Context())
	ok(t, err)
	if len(list.Machines) != 0 || len(list.Volumes) != 1 || list.Volumes[0].GiB != 3 {
		t.Errorf("after the delete there are %+v and %+v, want the disk of 3 GiB alone", list.Machines, list.Volumes)
	}
}

// Clones on a lone ESXi host ended in "the operation is not supported on the object",
// after a job had begun.
func TestV18_ALoneHostIsRefusedBeforeAnythingIsAsked(t *testing.T) {
	l := newLab(t, vspheretest.Options{IsESX: true}, func(c *drivers.Config) { c.Options = nil })
	ok(t, l.Check(t.Context()))
	info, err := l.Probe(t.Context())
	ok(t, err)
	if info.Capabilities.Has(hcp.CapImageImport) || !info.Capabilities.Has(hcp.CapAdopt) || !strings.Contains(info.Version, "ESXi") {
		t.Errorf("the host is shown as %+v", info)
	}
	// Without an image's reference there no machine is placed on it.
	l.refuse(l.CheckArtefact(t.Context(), "tiny"), hcp.CodeFeatureNotSupported, "no_clones")
	spec := l.spec()
	_, err = l.Create(t.Context(), tok(spec.VM), l.prepared(spec), spec)
	l.refuse(err, hcp.CodeFeatureNotSupported, "no_clones")
	// What stands there can be adopted, and obeys.
	id := l.oob(simapi.OOBRequest{Verb: "create"})[0]
	ref := hcp.ProviderRef{ID: id}
	task, err := l.Mark(t.Context(), tok(spec.VM), ref, spec, "")
	ok(t, l.over(l.Driver, task, err))
	l.start(spec, ref)
	if p := l.power(ref); p != hcp.PowerRunning {
		t.Errorf("the adopted machine is %s", p)
	}
}

// The console of a host with a certificate of its own never opened in the browser; the
// host's address and its ticket went to the tenant.
func TestV21_AConsoleTakesATicketEachAndTheHostItNames(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	for range 2 {
		c, err := l.OpenConsole(t.Context(), spec.VM, ref, hcp.ConsoleVNC)
		ok(t, err)
		ok(t, c.Close())
	}
	if c, err := l.ctl.Count(t.Context(), simapi.OpOpenConsole); err != nil || c.Calls != 2 {
		t.Errorf("two consoles took %d tickets: %v", c.Calls, err)
	}
	l.control("console_thumbprint", map[string]any{"thumbprint": strings.Repeat("AB:", 31) + "AB"})
	_, err := l.OpenConsole(t.Context(), spec.VM, ref, hcp.ConsoleVNC)
	l.refuse(err, hcp.CodeProviderUnavailable, "auth_failed")
}

// A power on inside a vApp failed while the vApp was not ready.
func TestV24_AMethodThatIsDisabledForNowIsWaitedFor(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.oob(simapi.OOBRequest{Verb: "disable", VM: string(spec.VM)})
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	l.oob(simapi.OOBRequest{Verb: "enable", VM: string(spec.VM)})
	l.start(spec, ref)
}

// A start stood still for hours: the vCenter had a question, which nobody saw.
func TestAStartThatWaitsForAnAnswerSaysSo(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	later := l.open(func(c *drivers.Config) { c.Now = func() time.Time { return time.Now().Add(time.Minute) } })
	spec, ref := l.made()
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpPowerOn, 1))
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, err)
	if st, err := later.Poll(t.Context(), task.Ref); err != nil || st.State != drivers.TaskRunning {
		t.Errorf("a start that is slow is %+v: %v", st, err)
	}
	l.oob(simapi.OOBRequest{Verb: "ask", VM: string(spec.VM)})
	st, err := later.Poll(t.Context(), task.Ref)
	ok(t, err)
	l.refuse(st.Err, hcp.CodeConflict, "needs_answer")
	_, err = l.ctl.Release(t.Context(), simapi.OpPowerOn)
	ok(t, err)
}
