package proxmox_test

import (
	"bytes"
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// The tests here are named by public reports about other tools on Proxmox VE.

// B1, B2: a start hung and a create was taken for failed, as its task ended with
// warnings; the guest was left behind.
func TestReportB1_WarningsAreNoFailure(t *testing.T) {
	var log bytes.Buffer
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	l.control("warn", map[string]any{"op": simapi.OpClone, "n": 1})
	spec, ref := l.made()
	l.control("warn", map[string]any{"op": simapi.OpPowerOn, "n": 1, "warnings": "WARNINGS: 2"})
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	for _, want := range []string{"WARNINGS: 1", "WARNINGS: 2", "TASK WARNINGS"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log does not tell operators of %q", want)
		}
	}
}

// B3: several copies at once ended in lock timeouts.
// B4: so did four copies of one template; too many ran.
func TestReportB4_CopiesWaitForEachOther(t *testing.T) {
	const n = 10
	// run creates n machines at once and calls meanwhile while they are being made.
	run := func(ctx context.Context, l *lab, meanwhile func()) (failed int) {
		errs := make([]error, n)
		specs := make([]drivers.Spec, n)
		refs := make([]hcp.ProviderRef, n)
		for i := range n {
			specs[i] = l.spec()
			refs[i] = l.prepared(specs[i])
		}
		var wg sync.WaitGroup
		for i := range n {
			wg.Go(func() {
				task, err := l.Create(ctx, tok(specs[i].VM), refs[i], specs[i])
				errs[i] = l.over(l, task, err)
			})
		}
		meanwhile()
		wg.Wait()
		for i, err := range errs {
			if err == nil {
				continue
			}
			failed++
			l.refuse(err, hcp.CodeProviderUnavailable, "busy") // which a job repeats
			l.until(func() bool { return l.create(l, specs[i], refs[i]) == nil })
			if got := l.machines(specs[i].VM); got != 1 {
				t.Errorf("after the repeat there are %d machines", got)
			}
		}
		return failed
	}
	// With the cap, at most one other copy runs when a request is sent, so none waits long.
	capped := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Storage: 50 * time.Millisecond, Lock: time.Minute}}, nil)
	checked := drivers.WithPermit(t.Context(), func() error {
		if s, err := capped.ctl.Status(t.Context()); err != nil || len(s.Running) > 1 {
			t.Errorf("a copy begins while %d others run (%v)", len(s.Running), err)
		}
		return nil
	})
	if failed := run(checked, capped, func() {}); failed > 0 {
		t.Errorf("%d of %d copies met a lock although few run at once", failed, n)
	}
	many := func(c *drivers.Config) { c.Options["clones_per_image"], c.Options["clones_per_storage"] = "50", "50" }
	uncapped := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Storage: 50 * time.Millisecond, Lock: 260 * time.Millisecond}}, many)
	ok(t, uncapped.ctl.HangTask(t.Context(), simapi.OpClone, n))
	releaseTogether := func() {
		uncapped.until(func() bool {
			c, err := uncapped.ctl.Count(t.Context(), simapi.OpClone)
			return err == nil && c.Calls == n
		})
		_, err := uncapped.ctl.Release(t.Context(), simapi.OpClone)
		ok(t, err)
	}
	if failed := run(t.Context(), uncapped, releaseTogether); failed == 0 {
		t.Error("without the cap all went well: the test shows nothing")
	}
}

// B6: two machines got one number, and the loser was stuck for good.
func TestReportB6_TheLoserOfANumberTakesAnother(t *testing.T) {
	few := func(c *drivers.Config) { c.Options["vmid_first"], c.Options["vmid_last"] = "500", "509" }
	l := newLab(t, proxmoxtest.Options{}, few)
	other := l.open(few)
	winner := l.spec()
	ref := l.prepared(winner)
	var loser drivers.Spec
	l.until(func() bool { // the two drivers do not know of each other
		loser = l.spec()
		got, err := other.Prepare(t.Context(), tok(loser.VM), loser, nil)
		ok(t, err)
		return got.ID == ref.ID
	})
	ok(t, l.create(l, winner, ref))
	l.refuse(l.create(other, loser, ref), hcp.CodeConflict, "ref_taken")
	other = l.open(few) // without the numbers that it kept for the others above
	next, err := other.Prepare(t.Context(), tok(loser.VM), loser, []string{ref.ID})
	ok(t, err)
	ok(t, l.create(other, loser, next))
	if l.machines(winner.VM) != 1 || l.machines(loser.VM) != 1 || next.ID == ref.ID {
		t.Errorf("the winner has %s, the loser %s", ref.ID, next.ID)
	}
}

// B7: creates at the same time picked one number.
func TestReportB7_FiftyAtOnceGetFiftyNumbers(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Options["vmid_first"], c.Options["vmid_last"] = "500", "559" })
	ids := make([]string, 50)
	var wg sync.WaitGroup
	for i := range ids {
		wg.Go(func() {
			spec := l.spec()
			ref, err := l.Prepare(t.Context(), tok(spec.VM), spec, nil)
			if err != nil {
				t.Error(err)
			}
			ids[i] = ref.ID
		})
	}
	wg.Wait()
	seen := map[string]bool{}
	for _, id := range ids {
		if n, err := strconv.Atoi(id); err != nil || n < 500 || n > 559 || seen[id] {
			t.Errorf("%q is twice, or out of the range", id)
		}
		seen[id] = true
	}
}

// B9: the delete of a machine that was gone already failed for ever.
func TestReportB9_DeleteOfWhatIsGoneSucceeds(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	// It goes at the last moment: after the look, before the request.
	ctx := drivers.WithPermit(t.Context(), func() error {
		_, _ = l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: ref.ID})
		return nil
	})
	task, err := l.Delete(ctx, tok(spec.VM), ref)
	if err != nil { // the disc's drive went with it: the next look tells
		task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	}
	ok(t, err)
	if task.Note != drivers.NoteAlreadyAbsent {
		t.Errorf("the delete has note %q", task.Note)
	}
	l.noFiles(spec.VM)
	// An answer that it is gone is not believed while it is there.
	spec, ref = l.made()
	ok(t, l.ctl.Fail(t.Context(), simapi.OpDelete, "not_found", 1))
	_, err = l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
}

// noFiles: nothing of the VM is left in any storage.
func (l *lab) noFiles(vm hcp.VMID) {
	l.Helper()
	list, err := l.ctl.List(l.Context())
	ok(l, err)
	for _, v := range list.Volumes {
		if strings.Contains(v.ID, strings.TrimPrefix(string(vm), "vm_")) {
			l.Errorf("%s is left", v.ID)
		}
	}
}

// B10: a delete right after a stop failed on the lock, and the machine was forgotten.
func TestReportB10_DeleteWaitsForTheStop(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpPowerOff, 1))
	stop, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	ok(t, err)
	again, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	if err != nil || again.Ref != stop.Ref {
		t.Errorf("the second stop is %+v (%v), not the one under way", again, err)
	}
	_, err = l.Delete(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeConflict, "not_stopped")
	_, err = l.ctl.Release(t.Context(), simapi.OpPowerOff)
	ok(t, err)
	ok(t, l.over(l, stop, nil))
	task, err = l.Delete(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	_, err = l.Get(t.Context(), ref)
	l.refuse(err, hcp.CodeNotFound, "not_found")
	l.noFiles(spec.VM)
}

// B13: a node's full name in the settings made each call fail in TLS.
func TestReportB13_WrongNodesAreNamedBeforeAnyWork(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) {
		c.Options["nodes"], c.Options["bridge"], c.Options["storage"] = "pve1,pve7", "vmbr9", "nowhere"
	})
	_, err := l.Probe(t.Context())
	l.refuse(err, hcp.CodeProviderUnavailable, "misconfigured")
	e := hcp.AsError(err)
	if len(e.Fields) != 3 {
		t.Fatalf("not all that is wrong comes at once: %+v", e.Fields)
	}
	for i, want := range []struct{ pointer, has string }{{"/options/nodes", "pve1, pve2, pve3"}, {"/options/storage", "local-lvm"}, {"/options/bridge", "vmbr0"}} {
		if f := e.Fields[i]; f.Pointer != want.pointer || !strings.Contains(f.Detail, want.has) {
			t.Errorf("field %d is %+v, want %s that names %s", i, f, want.pointer, want.has)
		}
	}
}

// A resource pool that does not exist was taken at registration, and then every create
// failed.
func TestAPoolThatIsMissingIsNamedBeforeAnyWork(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, func(c *drivers.Config) { c.Options["pool"] = "nopool" })
	fields := hcp.AsError(l.Check(t.Context())).Fields
	if len(fields) != 1 || fields[0].Pointer != "/options/pool" || !strings.Contains(fields[0].Detail, l.peer.Pool) {
		t.Errorf("whoever is about to save it is told %+v", fields)
	}
	good := l.open(func(c *drivers.Config) { c.Options["pool"] = l.peer.Pool })
	ok(t, good.Check(t.Context()))
}

// The settings of a cluster went wrong while machines lived there: they stay in reach.
func TestAClusterWithMachinesGoesOnWithAWarning(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.made()
	d := l.open(func(c *drivers.Config) { c.Options["bridge"] = "vmbr9" })
	info, err := d.Probe(t.Context())
	ok(t, err)
	if fields := hcp.AsError(d.Check(t.Context())).Fields; len(fields) != 1 || fields[0].Pointer != "/options/bridge" {
		t.Errorf("whoever is about to save it is told %v", fields)
	}
	if !strings.Contains(info.Hosts[0].Message, "vmbr9") {
		t.Errorf("an operator is told %q", info.Hosts[0].Message)
	}
}

// B16: operations waited for an agent that was not there.
func TestReportB16_ASilentAgentIsLeftAlone(t *testing.T) {
	now := time.Now() // frozen, so that the agent's backoff cannot end between the two reads
	l := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Boot: time.Hour}}, func(c *drivers.Config) {
		c.Now = func() time.Time { return now }
	})
	spec, ref := l.made()
	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	reads := func() int64 {
		ok(t, l.ctl.ResetCounts(t.Context()))
		o, err := l.Get(t.Context(), ref)
		ok(t, err)
		if o.Power != hcp.PowerRunning || len(o.Addresses) > 0 {
			t.Errorf("the machine shows as %+v", o)
		}
		n, err := l.ctl.Count(t.Context(), simapi.OpGet)
		ok(t, err)
		return n.Calls
	}
	if first, second := reads(), reads(); second >= first {
		t.Errorf("a silent guest was asked again at once: %d reads, then %d", first, second)
	}
}

// B22: a machine "does not exist" straight after its copy, as the cluster's list lags.
func TestReportB22_LateListsDoNotMatter(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Status: time.Hour}}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	task, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	ok(t, l.over(l, task, err))
	ok(t, l.ctl.Omit(t.Context(), string(spec.VM), -1))
	ok(t, l.create(l, spec, ref))
	o, err := l.Get(t.Context(), ref)
	if err != nil || !o.Marked(spec.VM) {
		t.Errorf("the machine shows as %+v (%v)", o, err)
	}
	// Nor does it that the machine is on another node than it was.
	if _, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "migrate", VM: ref.ID, Host: "pve2"}); err != nil {
		t.Fatal(err)
	}
	ref.Host = "pve3"
	if o, err = l.Get(t.Context(), ref); err != nil || o.Ref.Host != "pve2" {
		t.Errorf("the machine shows as %+v (%v)", o, err)
	}
}

// B24: copies to a node that does not reach the template's disk failed midway.
func TestReportB24_ANodeWithoutTheImageIsNeverTried(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	for range 3 {
		spec := l.spec()
		spec.Image = strconv.Itoa(l.peer.LocalOnly)
		ref := l.prepared(spec)
		if ref.Host != l.peer.Nodes[0] {
			t.Errorf("the machine is to be on %s, which does not have the image", ref.Host)
		}
		ref.Host = l.peer.Nodes[1]
		l.refuse(l.create(l, spec, ref), hcp.CodeNoCapacity, "no_artefact")
	}
	if n, err := l.ctl.Count(t.Context(), simapi.OpClone); err != nil || n.Calls > 0 {
		t.Errorf("%d copies were asked for (%v)", n.Calls, err)
	}
}

// B27: a copy that took longer than a client's patience was reported as failed, and
// went on.
func TestReportB27_ALongCopyIsFollowedOverARestart(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpClone, 1))
	task, err := l.Create(t.Context(), tok(spec.VM), ref, spec)
	ok(t, err)
	again := l.open(nil)
	for range 3 {
		if st, err := again.Poll(t.Context(), task.Ref); err != nil || st.State != drivers.TaskRunning {
			t.Fatalf("the copy is %+v (%v)", st, err)
		}
	}
	_, err = again.Create(t.Context(), tok(spec.VM), ref, spec)
	l.refuse(err, hcp.CodeOutcomeUnknown, "still_making")
	_, err = l.ctl.Release(t.Context(), simapi.OpClone)
	ok(t, err)
	ok(t, l.over(again, task, nil))
	ok(t, l.create(again, spec, ref))
	if n := l.machines(spec.VM); n != 1 {
		t.Errorf("there are %d machines", n)
	}
}
