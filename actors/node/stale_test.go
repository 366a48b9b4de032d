package node

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

func TestARefusalFromMemoryIsCheckedAgainstTheRow(t *testing.T) {
	// While ownership moved to and fro, an activation that another owner had overtaken
	// refused an update because of a generation long gone: a refusal meets no fence.
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	st, err := b.store.LoadVM(context.Background(), a.VM)
	b.must(err)
	v := st.VM.Clone()
	v.Generation++
	v.Description = "by another owner"
	b.must(b.store.Commit(context.Background(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(a.VM)},
		Epoch: st.Epoch, Seq: st.Seq, Claim: true, VM: &v}))
	mine := "mine"
	b.do(hcp.Command{Verb: hcp.VerbUpdate, VM: a.VM, Update: &hcp.UpdateVM{IfGeneration: v.Generation, Description: &mine}})
	if got := b.vm(a.VM); got.Description != mine || got.Generation != v.Generation+1 {
		t.Errorf("%q in generation %d", got.Description, got.Generation)
	}
	_, err = b.ask(hcp.Command{Verb: hcp.VerbUpdate, VM: a.VM, Update: &hcp.UpdateVM{IfGeneration: v.Generation, Description: &mine}})
	if !hcp.IsCode(err, hcp.CodePreconditionFailed) {
		t.Errorf("a generation that is really gone: %v", err)
	}
}

func TestAJobThatMemoryDoesNotKnowIsTakenUp(t *testing.T) {
	// A cluster moved away and back between two scans. The idle activation of one of its
	// VMs stayed, never heard of the job that the other owner had accepted meanwhile, and
	// ignored each wake for it: the job waited for ever.
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	ctx := context.Background()
	st, err := b.store.LoadVM(ctx, a.VM)
	b.must(err)
	core := &vm.Core{Policy: b.jobs, Kinds: steps.Definitions(), NewID: b.ids.New,
		Jitter: func(d time.Duration) time.Duration { return d }, Settle: func(hcp.ClusterID) time.Duration { return 0 }}
	d, err := core.Accept(vm.State{VM: st.VM, Jobs: st.Jobs, Last: st.Last}, hcp.Command{Verb: hcp.VerbStop, VM: a.VM, Cluster: b.id}, clock.Real().Now())
	b.must(err)
	byAnother := *d.Commit
	byAnother.Actor = persistence.ActorRef{Kind: persistence.ActorVM, ID: string(a.VM)}
	byAnother.Epoch, byAnother.Seq, byAnother.Claim = st.Epoch, st.Seq, true
	b.must(b.store.Commit(ctx, byAnother))
	if job := b.final(d.State.Jobs[0].ID); job.State != hcp.JobSucceeded {
		t.Errorf("%s ended %s: %v", job.Kind, job.State, job.Error)
	}
}

func TestAnOvertakenClusterIsLetGoAtTheFirstCallThatIsFenced(t *testing.T) {
	// Two VMs could not be started for minutes: the activation that governed their cluster
	// had been overtaken. The fence refused each call, and nobody looked why: an activation
	// that has nothing to write never hears that another one has claimed.
	b := newGround(t)
	b.sweep = time.Hour
	b.start()
	t.Cleanup(b.stop)
	b.register()
	a := b.create("web")
	b.final(a.Job)
	ctx := context.Background()
	var st persistence.ClusterState
	var err error
	for isOutdated := true; isOutdated; { // The owner may store a probe between the read and the claim.
		st, err = b.store.LoadCluster(ctx, string(b.id))
		b.must(err)
		err = b.store.Commit(ctx, persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(b.id)},
			Epoch: st.Epoch, Seq: st.Seq, Claim: true, Holder: st.Holder})
		now, readErr := b.store.LoadCluster(ctx, string(b.id))
		isOutdated = err != nil && readErr == nil && now.Seq != st.Seq
	}
	b.must(err)
	if job := b.final(b.do(hcp.Command{Verb: hcp.VerbStop, VM: a.VM}).Job); job.State != hcp.JobSucceeded {
		t.Errorf("%s ended %s: %v", job.Kind, job.State, job.Error)
	}
	after, err := b.store.LoadCluster(ctx, string(b.id))
	b.must(err)
	if after.Epoch <= st.Epoch+1 {
		t.Errorf("the cluster is at epoch %d: nobody has claimed it back", after.Epoch)
	}
}
