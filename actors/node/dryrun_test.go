package node

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// try asks for a dry run, as the API does: nothing is remembered of it.
func (b *bundle) try(c hcp.Command) (hcp.Answer, error) {
	c.DryRun = true
	return b.ask(c)
}

// Whoever owns the VM or the cluster judges a dry run as the real command. Nothing is stored,
// no job runs, and the activation goes on as if nobody had asked.
func TestADryRunIsJudgedByTheOwnerAndBeginsNothing(t *testing.T) {
	b := newBundle(t)
	v := b.newVM("web")
	create := hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}}
	for range 2 {
		if a, err := b.try(create); err != nil || a.Status != 202 || a.Job == "" {
			t.Fatalf("a create that is tried: %+v, %v", a, err)
		}
	}
	if _, err := b.store.LoadVM(t.Context(), v.ID); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the VM that was tried is there: %v", err)
	}
	b.final(b.do(create).Job)

	name := "www"
	for _, c := range []hcp.Command{{Verb: hcp.VerbStop}, {Verb: hcp.VerbReboot}, {Verb: hcp.VerbRefresh}, {Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{Name: &name}}, {Verb: hcp.VerbDelete}} {
		c.VM = v.ID
		before, err := b.store.LoadVM(t.Context(), v.ID)
		b.must(err)
		a, err := b.try(c)
		b.must(err)
		after, err := b.store.LoadVM(t.Context(), v.ID)
		b.must(err)
		if a.Status == 0 || len(a.Body) == 0 || after.Seq != before.Seq || after.Epoch != before.Epoch || len(after.Jobs) > 0 {
			t.Errorf("%s, tried: %+v; seq %d after %d, %d jobs", c.Verb, a, after.Seq, before.Seq, len(after.Jobs))
		}
	}
	other := b.newVM("web")
	for _, c := range []hcp.Command{{Verb: hcp.VerbStart, VM: v.ID}, {Verb: hcp.VerbStop, VM: other.ID}, {Verb: hcp.VerbClusterDelete},
		{Verb: hcp.VerbCreate, VM: other.ID, Create: &hcp.CreateVM{VM: other, Claim: other.Flavor.Sizes()}}} {
		_, tried := b.try(c)
		_, done := b.ask(c)
		if tried == nil || done == nil || hcp.AsError(tried).Reason != hcp.AsError(done).Reason {
			t.Errorf("%s: the dry run says %v, the command %v", c.Verb, tried, done)
		}
	}
	if a := b.do(hcp.Command{Verb: hcp.VerbStop, VM: v.ID}); b.final(a.Job).State != hcp.JobSucceeded {
		t.Error("the VM that was tried does not stop")
	}
	b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: v.ID}).Job)
	b.balanced()
}

func TestADryRunLeavesAClusterAsItIs(t *testing.T) {
	b := newBundle(t)
	fresh := hcp.Cluster{ID: hcp.ClusterID(b.ids.New(hcp.KindCluster)), Name: "new", Driver: "sim", Endpoint: b.simURL}
	put := hcp.Command{Verb: hcp.VerbClusterPut, Cluster: fresh.ID, Put: &hcp.PutCluster{Cluster: fresh}}
	st, err := b.store.LoadCluster(t.Context(), string(b.id))
	b.must(err)
	moved := st.Cluster
	moved.Name = "renamed"
	for _, c := range []hcp.Command{put, {Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: moved}}, {Verb: hcp.VerbClusterMaintenance, Enable: true}, {Verb: hcp.VerbClusterDelete}} {
		if a, err := b.try(c); err != nil || a.Status/100 != 2 {
			t.Errorf("%s, tried: %+v, %v", c.Verb, a, err)
		}
	}
	if _, err := b.store.LoadCluster(t.Context(), "new"); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the cluster that was tried is there: %v", err)
	}
	all, err := b.store.ListClusters(t.Context())
	b.must(err)
	if len(all) != 1 || all[0].Cluster.Name != st.Cluster.Name || all[0].Cluster.Maintenance || all[0].Cluster.Deleted {
		t.Errorf("clusters: %+v", all)
	}
	if job := b.final(b.create("web").Job); job.State != hcp.JobSucceeded { // it still has its room and its driver
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.do(put)
	if events, err := b.store.ListAudit(t.Context(), persistence.AuditFilter{Action: string(hcp.VerbClusterMaintenance), Page: persistence.Page{Limit: 1}}); err != nil || len(events) > 0 {
		t.Errorf("a dry run left %+v, %v", events, err)
	}
}
