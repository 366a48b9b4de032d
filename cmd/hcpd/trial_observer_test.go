package main

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/persistence"
)

func TestAJobEndsWithAnObservation(t *testing.T) {
	t.Parallel()
	type none = struct{}
	nothing := func(context.Context, *kind.Object[none, none]) error { return nil }
	observe := func(_ context.Context, o *kind.Object[none, none], _ kind.Sight) (kind.Finding, error) {
		if o.Activity == "" {
			return kind.Finding{}, errors.New("this observation comes too late")
		}
		return kind.Finding{Conditions: []hcp.Condition{{Type: "full", Reason: "disk", Message: "the disk is full"}}}, nil
	}
	w := trial{t: t, World: kindtest.NewWorld(t, kind.Registry{kind.Define(kind.Definition[none, none]{Name: "probe", Summary: "A probe",
		Create: []kind.Step[none, none]{{Name: "nothing", Do: nothing}}, Observe: observe})})}
	w.run(hcp.JobSucceeded, "probe", "create", "", kind.Body{"name": "p"})
	if found := w.Settle()[0].Conditions; !slices.ContainsFunc(found, func(c hcp.Condition) bool { return c.Type == "full" }) {
		t.Errorf("the create has ended with the conditions %+v", found)
	}
}

// The timer never fires here, so only the events of the parts can start the observer.
func TestTheObserverReplacesALostMember(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.awaitMembers("available", "healthy", "healthy")
	lost, volume := w.vm("m0"), w.datastore().PartID("m0-data")
	w.outOfBand("delete", "m0")
	w.Await("the member has been replaced", func() bool { return w.row().LastJob.Kind == "datastore.replace" })
	w.awaitMembers("available", "healthy", "healthy")
	w.expectMachines(2, 1, 1)
	w.expectRecord("m0")
	if now := w.vm("m0"); now.ID == lost.ID || string(now.Volumes[0].ID) != volume || now.Owner != lost.Owner {
		t.Errorf("the member must have a new VM of the same owner, with its old volume: %+v", now)
	}
	if job := w.Job(w.row().LastJob.ID); job.Params.Trigger != "member_lost" {
		t.Errorf("the repair has the trigger %q", job.Params.Trigger)
	}
}

// vSphere deletes a VM's volumes with it, and so does virsh undefine --remove-all-storage.
func TestAMemberThatHasLostItsVolumeStaysLost(t *testing.T) {
	w := newTrial(t, 20*time.Millisecond)
	volume := w.datastore().PartID("m0-data")
	if _, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "lose_volume", Volume: volume}); err != nil {
		t.Fatal(err)
	}
	w.outOfBand("delete", "m0")
	w.Await("the repair has failed", func() bool { return w.row().LastJob.State == hcp.JobFailed })
	w.awaitMembers("degraded", "lost", "healthy")
	job := w.Job(w.row().LastJob.ID)
	if !strings.Contains(job.Error.Message, "the volume no longer exists") || w.datastore().PartID("m0-data") != volume {
		t.Errorf("the repair has failed with %+v, and left the parts %+v", job.Error, w.row().Parts)
	}
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 1})
	if w.datastore().PartID("m1-data") == "" {
		t.Error("a scale-in has deleted the last copy of the data")
	}
}

func TestTheObserverRunsOnATimer(t *testing.T) {
	w := newTrial(t, 20*time.Millisecond)
	w.awaitMembers("available", "healthy", "healthy")
	w.failures.Store(string(w.vm("m1").ID), errors.New("the engine is down"))
	w.awaitMembers("degraded", "healthy", "unhealthy")
	if c := w.row().Conditions; len(c) != 1 || c[0].Reason != "member_unhealthy" || c[0].Since.IsZero() {
		t.Errorf("the conditions are %+v", c)
	}
	w.failures.Clear()
	w.awaitMembers("available", "healthy", "healthy")
}

func TestAnUnreachableOrFrozenMemberIsNotReplaced(t *testing.T) {
	w := newTrial(t, 20*time.Millisecond)
	if err := w.Sim.Down(t.Context(), "refuse"); err != nil {
		t.Fatal(err)
	}
	w.awaitMembers("degraded", "unhealthy", "unhealthy")
	freeze := hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.Project.ID)}
	record := persistence.Record{Kind: persistence.RecordFreeze, ID: "freeze", Name: freeze.Key()}
	record.Body, _ = json.Marshal(freeze)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	w.Restart() // A node reads the freezes before it acts.
	if err := w.Sim.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.outOfBand("delete", "m1")
	w.awaitMembers("degraded", "healthy", "lost")
	if d := w.row(); d.Activity != "" || d.LastJob.Kind != "datastore.create" {
		t.Fatalf("a repair has started: %s, %+v", d.Activity, d.LastJob)
	}

	record.Version = 1
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: true}}})
	w.awaitMembers("available", "healthy", "healthy")
}

func TestAnObserverThatFailsIsReported(t *testing.T) {
	t.Parallel()
	type none = struct{}
	var mode atomic.Value
	observe := func(context.Context, *kind.Object[none, none], kind.Sight) (kind.Finding, error) {
		switch mode.Load() {
		case "fails":
			return kind.Finding{}, errors.New("dial 10.9.9.9: refused")
		case "panics":
			panic("a bug")
		case "full":
			return kind.Finding{Conditions: []hcp.Condition{{Type: "full", Reason: "disk", Message: "the disk is full"}}}, nil
		}
		return kind.Finding{}, nil
	}
	nothing := func(context.Context, *kind.Object[none, none]) error { return nil }
	w := kindtest.NewWorld(t, kind.Registry{kind.Define(kind.Definition[none, none]{Name: "probe", Summary: "A probe",
		Create: []kind.Step[none, none]{{Name: "nothing", Do: nothing}}, Observe: observe, ObserveEvery: 10 * time.Millisecond})})
	if _, err := w.Submit("probe", "create", "", kind.Body{"name": "p"}); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][2]string{{"full", "full"}, {"fails", "unobserved full"}, {"well", ""}, {"panics", "unobserved"}, {"well", ""}} {
		mode.Store(c[0])
		w.Await("the conditions are "+c[1], func() bool {
			r := w.Settle()[0]
			if strings.Contains(string(r.View()), "10.9.9.9") {
				t.Fatalf("the tenant sees the cause: %s", r.View())
			}
			return slices.EqualFunc(r.Conditions, strings.Fields(c[1]), func(c hcp.Condition, typ string) bool { return c.Type == typ })
		})
	}
}
