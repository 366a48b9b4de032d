package vm

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// refuseOrReplay answers a command that cannot be taken as things stand in
// memory. They may be out of date: while ownership moves two activations exist for
// a while, and a refusal, unlike a commit, meets no fence. So the row is looked at.
func (a *Actor) refuseOrReplay(m Ask, why error) {
	id, exists, epoch, seq := hcp.VMID(a.self.ID()), a.state.exists(), a.epoch, a.seq
	a.replayOr(m, func(ctx context.Context) hcp.Answer {
		st, err := a.deps.Store.LoadVM(ctx, id)
		switch isAbsent := hcp.IsCode(err, hcp.CodeNotFound); {
		case err != nil && !isAbsent:
			return refuse(err)
		case isAbsent == exists, !isAbsent && (st.Epoch != epoch || st.Seq != seq):
			a.self.Tell(stale{epoch, seq})
			return moved()
		}
		return refuse(why)
	})
}

// replayOr looks whether the command repeats one that was accepted since its
// caller looked for a former answer, and that things stand as they do because of:
// then it gets that one's answer.
func (a *Actor) replayOr(m Ask, otherwise func(context.Context) hcp.Answer) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		if key := m.Command.Key; key != nil {
			record, err := a.deps.Store.FindKey(ctx, *key)
			if err == nil {
				m.Reply(replayed(&record, key))
				return
			}
			if !hcp.IsCode(err, hcp.CodeNotFound) {
				m.Reply(refuse(err))
				return
			}
		}
		m.Reply(otherwise(ctx))
	}()
}

// checkRow makes the activation leave when another has overtaken it: a job is due
// that it does not know of. That it ended meanwhile is the common case.
func (a *Actor) checkRow() {
	id, epoch, seq := hcp.VMID(a.self.ID()), a.epoch, a.seq
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		if st, err := a.deps.Store.LoadVM(ctx, id); err == nil && (st.Epoch != epoch || st.Seq != seq) {
			a.self.Tell(stale{epoch, seq})
		}
	}()
}
