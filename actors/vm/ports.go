package vm

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	// portSyncTimeout bounds one attempt to sync a VM's ports.
	portSyncTimeout = 20 * time.Second
	// portSyncWait is how long a step keeps its worker slot at the hypervisor for that attempt.
	portSyncWait = 100 * time.Millisecond
)

// portSync is the sync of one attempt of a step. It runs in the background, because the network provider may hang.
type portSync struct {
	token  drivers.Token
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// syncPorts implements saga.Input.SyncPorts.
func (a *adapter) syncPorts(ctx context.Context, token drivers.Token) (isDone bool, err error) {
	s := a.portSync.Load()
	if s == nil || s.token != token {
		s = a.startPortSync(ctx, token)
		brief, cancel := context.WithTimeout(ctx, portSyncWait)
		defer cancel()
		select {
		case <-s.done:
		case <-brief.Done():
		}
	}
	select {
	case <-s.done:
		return true, s.err
	default:
		return false, nil
	}
}

func (a *adapter) startPortSync(ctx context.Context, token drivers.Token) *portSync {
	a.cancelPortSync()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), portSyncTimeout)
	s := &portSync{token: token, cancel: cancel, done: make(chan struct{})}
	a.portSync.Store(s)
	go func() {
		defer close(s.done)
		defer cancel()
		s.err = a.deps.Syncer.Sync(ctx, string(token.VM))
		if s.err != nil && (ctx.Err() != nil || hcp.AsError(s.err).Code.Entry().Retryable) {
			s.err = hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNetworkProvider, "the VM's ports cannot be set up, because the network provider is unavailable").
				WithCause(s.err)
		}
	}()
	return s
}

func (a *adapter) cancelPortSync() {
	if s := a.portSync.Load(); s != nil {
		s.cancel()
	}
}

// isNetworkOutage reports whether an error is the network provider's, and so says nothing of the hypervisor.
func isNetworkOutage(e *hcp.Error) bool { return e != nil && e.Reason == hcp.ReasonNetworkProvider }

// mustYield reports whether the running job gives up instead of waiting for the network provider, because other jobs
// are queued behind it. Those behind a create cannot run without it.
func (t *turn) mustYield() bool { return len(t.Jobs) > 1 && !t.Jobs[0].Kind.Creates() }

// hurryYield makes a job that waits for the network provider try once more at once, if it must yield.
func (t *turn) hurryYield() {
	if head := t.Head(); t.mustYield() && head.State == hcp.JobWaiting && head.Phase == hcp.PhaseForward {
		if e := head.Current().Error; e != nil && e.Reason == hcp.ReasonNetworkProvider {
			t.Retry(head)
		}
	}
}
