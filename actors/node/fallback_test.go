package node

import (
	"net/http/httptest"
	"testing"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

// secondCluster registers another simulator as a cluster that the other node owns.
func (s *several) secondCluster() hcp.ClusterID {
	s.t.Helper()
	server, err := sim.NewServer(sim.ServerConfig{})
	s.must(err)
	web := httptest.NewServer(server)
	s.t.Cleanup(func() { _ = server.Close(); web.Close() })
	id := s.id
	for cluster.Owner(id, []string{"a", "b"}) == s.owner() {
		id = hcp.ClusterID(s.ids.New(hcp.KindCluster))
	}
	s.do(hcp.Command{Verb: hcp.VerbClusterPut, Cluster: id,
		Put: &hcp.PutCluster{Cluster: hcp.Cluster{ID: id, Name: "second", Driver: "sim", Endpoint: web.URL}}})
	s.eventually("the second cluster has capacity", func() bool {
		capacity, err := s.store.ClusterCapacity(s.t.Context())
		return err == nil && capacity[id].Limit.VCPUs > 0
	})
	return id
}

// CP1: a create stalled when it fell back to a cluster of another node, and so did the jobs behind it.
func TestJobsFollowTheirVMToAnotherOwner(t *testing.T) {
	t.Parallel()
	s := newSeveral(t, "a", "b")
	second := s.secondCluster()
	s.must(s.sim.Hang(t.Context(), simapi.OpClone, 1))
	v := s.newVM("web")
	create := s.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true,
		Elsewhere: []hcp.Site{{Cluster: second, Artefact: v.Image.Artefact}}}})
	queued := s.do(hcp.Command{Verb: hcp.VerbRefresh, VM: v.ID})
	s.awaitCall(simapi.OpClone)
	// The held clone fails once it is released, because its image is gone by then.
	_, err := s.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "lose_image", Image: v.Image.Artefact})
	s.must(err)
	_, err = s.sim.Release(t.Context(), simapi.OpClone)
	s.must(err)
	for _, id := range []hcp.JobID{create.Job, queued.Job} {
		if job := s.final(id); job.State != hcp.JobSucceeded || job.Cluster != second {
			t.Errorf("%s on %s: %s; error %+v", job.Kind, job.Cluster, stepsOf(job), job.Error)
		}
	}
}

// CP1: an earlier release leaves the rows of a VM's jobs on the cluster that its create fell back from.
func TestJobsLeftOnAFormerClusterAreResumedAndRepaired(t *testing.T) {
	t.Parallel()
	s := newSeveral(t, "a", "b")
	v, now := s.newVM("web"), s.clock.Now()
	v.Cluster, v.Lifecycle, v.Activity = s.secondCluster(), hcp.LifecycleError, hcp.JobRefresh
	job := hcp.Job{ID: hcp.JobID(s.ids.New(hcp.KindJob)), Kind: hcp.JobRefresh, State: hcp.JobQueued, VM: v.ID, Cluster: s.id,
		Project: v.Project, Phase: hcp.PhaseForward, Steps: []hcp.Step{{Name: "read"}}, CreatedAt: now, Deadline: now.Add(s.jobs.JobTimeout)}
	s.must(s.store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)},
		VM: &v, Jobs: []hcp.Job{job}}))
	if job = s.final(job.ID); job.State != hcp.JobSucceeded {
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
	jobs, err := s.store.ListJobs(t.Context(), persistence.JobFilter{Cluster: v.Cluster, Page: persistence.Page{Limit: 10}})
	if s.must(err); len(jobs) != 1 || jobs[0].Cluster != v.Cluster {
		t.Errorf("the jobs of the VM's cluster are %+v", jobs)
	}
}

// awaitCall waits until the simulator has received a call of op.
func (b *bundle) awaitCall(op simapi.Op) {
	b.t.Helper()
	b.eventually("the simulator receives "+string(op), func() bool {
		c, err := b.sim.Count(b.t.Context(), op)
		return err == nil && c.Calls > 0
	})
}
