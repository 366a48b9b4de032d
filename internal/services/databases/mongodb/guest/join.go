package guest

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// discardedDir lets the data vanish at once.
const discardedDir = member.HomeDir + "/discarded"

var errNotSpare = agent.Fault{
	Reason: "waiting_for_primary", Message: "the member copies the primary once both others run and have every commit", IsInProgress: true,
}

// start keeps an empty member from running until that is safe. It would vote at once, also for a member that lacks commits which
// its former volume has acknowledged.
func (e *engine) start(ctx context.Context, s *member.Spec) error {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if member.IsAbsent(member.DataDir) && !s.MayInitialize && !e.isSpare(ctx, s) {
		return errNotSpare
	}
	return launch(ctx)
}

func launch(ctx context.Context) error {
	if err := cmp.Or(os.RemoveAll(discardedDir), account.MakeDir(member.DataDir)); err != nil {
		return err
	}
	return member.Systemctl(ctx, "start", unit)
}

// copyAgain empties a replica that can no longer follow the primary, which MongoDB leaves to people.
func (e *engine) copyAgain(ctx context.Context, s *member.Spec) error {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	var own setStatus
	if err := e.run(ctx, command("replSetGetStatus", 1), &own); err != nil || !own.IsTooStale {
		return err
	}
	if !e.isSpare(ctx, s) {
		return errNotSpare
	}
	err := member.Systemctl(ctx, "stop", unit)
	if err == nil {
		err = os.Rename(member.DataDir, discardedDir)
	}
	return cmp.Or(launch(ctx), err)
}

// isSpare asks the primary whether the group is safe without this member's data.
func (e *engine) isSpare(ctx context.Context, s *member.Spec) bool {
	for _, peer := range s.Peers {
		if peer.Name != s.Member && e.askPeer(ctx, s, peer.Address).canSpare(s.Member) {
			return true
		}
	}
	return false
}

// askPeer returns zero for a member that does not answer.
func (e *engine) askPeer(ctx context.Context, s *member.Spec, ip string) (status setStatus) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	client, err := e.open(s, ip)
	if err != nil {
		return status
	}
	defer func() { _ = client.Disconnect(ctx) }()
	_ = run(ctx, client, command("replSetGetStatus", 1), &status)
	return status
}

// canSpare reports whether this is the status of a primary, and every other member that could be elected has all that is committed.
func (s setStatus) canSpare(name string) bool {
	committed := s.Optimes.Committed
	return s.OwnState == statePrimary && !slices.ContainsFunc(s.Members, func(n node) bool {
		hasAll := n.State == stateSecondary && committed.Term == s.Term && !n.Durable.Time.Before(committed.Time)
		isUnelectable := n.State == stateRecovering || n.State == stateCopying
		return n.name() != name && n.State != statePrimary && !hasAll && !isUnelectable
	})
}
