package provider

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// needsDriver reports whether a message is served by the driver directly. The driver is
// opened after the claim is committed, so a new owner holds these messages until then.
func needsDriver(msg any) bool {
	switch m := msg.(type) {
	case Use:
		return true
	case Ask:
		switch m.Command.Verb {
		case hcp.VerbClusterCheckMigration, hcp.VerbClusterCheckSource, hcp.VerbClusterCheckTarget, hcp.VerbClusterGPUs, hcp.VerbClusterVolume:
			return true
		case hcp.VerbClusterOrphanVolumes, hcp.VerbClusterVerify, hcp.VerbClusterCheckHA, hcp.VerbClusterFirewall:
			return true
		case hcp.VerbClusterOrphans, hcp.VerbClusterInspect, hcp.VerbClusterLook, hcp.VerbClusterArtefact, hcp.VerbClusterPruneImages:
			return true
		}
		return m.Command.Verb.ReadsVM()
	}
	return false
}

// onClaimed serves the messages that waited for the claim, or refuses them with the
// reason why the claim failed.
func (a *Actor) onClaimed(err error) {
	a.isClaiming = false
	if err == nil {
		a.govern()
		a.receiveEarly()
		return
	}
	answer := refusedBy(err, nil)
	early := a.early
	a.early = nil
	for _, msg := range early {
		switch m := msg.(type) {
		case Ask:
			m.Reply(answer)
		case Use:
			go m.Do(Session{}, answer.Fault.Error())
		}
	}
}

// refusal is the error for a call that this activation can no longer serve.
func (a *Actor) refusal() *hcp.Error {
	if a.isMoving {
		return moved()
	}
	return gone()
}

// moved makes the caller repeat its call at the cluster's current owner.
func moved() *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the cluster has moved to another node").WithRetryAfter(time.Second)
}

// isFenced reports whether err says that another activation has claimed the cluster.
func isFenced(err error) bool {
	r, ok := persistence.RefusalOf(err)
	return ok && r.Kind == persistence.RefusedFenced
}

// pendingAsk is a command that continues when another goroutine sends the actor a result.
// A retired actor receives no messages, so it refuses these commands when it leaves.
type pendingAsk struct {
	ask       Ask
	isRefused bool
}

// track registers a command as pending. The handler of its result removes it again.
func (a *Actor) track(m Ask) *pendingAsk {
	p := &pendingAsk{ask: m}
	a.pending[p] = struct{}{}
	return p
}

// refuse replies at most once: the result may still arrive after the actor has left.
func (p *pendingAsk) refuse(err *hcp.Error) {
	if !p.isRefused {
		p.isRefused = true
		p.ask.Reply(refuse(err))
	}
}

func (a *Actor) refusePending() {
	for p := range a.pending {
		p.refuse(a.refusal())
	}
	clear(a.pending)
}
