package node

import (
	"context"
	"maps"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// command completes a command as the API does for a caller who sent no key.
func (b *bundle) command(c hcp.Command) hcp.Command {
	c.ID, c.Cluster = hcp.CommandID(b.ids.New(hcp.KindCommand)), b.id
	c.Call = hcp.Call{RequestID: hcp.RequestID(b.ids.New(hcp.KindRequest)), Actor: "tester", Action: string(c.Verb), TraceID: "t"}
	c.Key = &hcp.IdempotencyKey{Principal: "tester", Project: testProject, Method: "POST", Path: "/" + string(c.Verb), Key: "command " + string(c.ID)}
	return c
}

func (b *bundle) deliver(c hcp.Command) hcp.Answer {
	b.t.Helper()
	a, err := b.router.Do(context.Background(), c)
	if err == nil && a.Fault != nil {
		err = a.Fault.Error()
	}
	if err != nil {
		b.t.Fatalf("%s: %v", c.Verb, err)
	}
	return a
}

// twice delivers one command two times, as a router does that got no answer the
// first time.
func (b *bundle) twice(c hcp.Command) (first, second hcp.Answer) {
	b.t.Helper()
	if c.Key == nil {
		c = b.command(c)
	}
	first, second = b.deliver(c), b.deliver(c)
	if first.Replayed || !second.Replayed || string(first.Body) != string(second.Body) || first.Job != second.Job || first.Status != second.Status {
		b.t.Errorf("%s answered\n%+v\n%+v", c.Verb, first, second)
	}
	rows, err := b.store.ListAudit(context.Background(), persistence.AuditFilter{RequestID: c.Call.RequestID, Kind: hcp.AuditCall, Page: persistence.Page{Limit: 10}})
	b.must(err)
	if len(rows) != 1 {
		b.t.Errorf("%s left %d rows of kind call", c.Verb, len(rows))
	}
	return first, second
}

// A router repeats a command that got no answer in time. Where the caller had sent
// no key the second delivery was a second command: a VM was rebooted twice, and a
// cluster whose delete was repeated answered NOT_FOUND.
func TestACommandDeliveredTwiceIsOneCommand(t *testing.T) {
	b := newBundle(t)
	v := b.newVM("web")
	created, _ := b.twice(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}})
	b.final(created.Job)
	jobs := map[hcp.JobKind]int{hcp.JobCreate: 1}
	verb := func(verb hcp.Verb, kind hcp.JobKind) {
		c := b.command(hcp.Command{Verb: verb, VM: v.ID})
		first, _ := b.twice(c)
		if job := b.final(first.Job); job.State != hcp.JobSucceeded {
			t.Errorf("%s: %s", verb, stepsOf(job))
		}
		jobs[kind]++
		// When it is over, and the VM would refuse the verb, it is the same answer still.
		if late := b.deliver(c); late.Job != first.Job || !late.Replayed {
			t.Errorf("%s, repeated late: %+v", verb, late)
		}
	}
	verb(hcp.VerbReboot, hcp.JobReboot)
	verb(hcp.VerbStop, hcp.JobStop)
	verb(hcp.VerbStart, hcp.JobStart)
	verb(hcp.VerbRefresh, hcp.JobRefresh)

	before := b.vm(v.ID).Generation
	name := "web-2"
	b.twice(hcp.Command{Verb: hcp.VerbUpdate, VM: v.ID, Update: &hcp.UpdateVM{IfGeneration: before, Name: &name}})
	if after := b.vm(v.ID); after.Generation != before+1 || after.Name != name {
		t.Errorf("generation %d after %d, name %s", after.Generation, before, after.Name)
	}
	verb(hcp.VerbDelete, hcp.JobDelete)

	got := map[hcp.JobKind]int{}
	all, err := b.store.ListJobs(t.Context(), persistence.JobFilter{VM: v.ID, Page: persistence.Page{Limit: 100}})
	b.must(err)
	for _, j := range all {
		got[j.Kind]++
	}
	if !maps.Equal(got, jobs) {
		t.Errorf("jobs %v, not %v", got, jobs)
	}
	b.balanced()

	b.twice(hcp.Command{Verb: hcp.VerbClusterProbe})
	st, err := b.store.LoadCluster(t.Context(), string(b.id))
	b.must(err)
	st.Cluster.Name = "renamed"
	b.twice(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: st.Cluster}})
	b.twice(hcp.Command{Verb: hcp.VerbClusterMaintenance, Enable: true})
	b.twice(hcp.Command{Verb: hcp.VerbClusterDelete})
	fresh := st.Cluster
	fresh.ID, fresh.Name = hcp.ClusterID(b.ids.New(hcp.KindCluster)), "another"
	b.id = fresh.ID
	b.twice(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: fresh}})
}
