package vm

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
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
	note   string
	err    error
}

// syncPorts implements saga.Input.SyncPorts.
func (a *adapter) syncPorts(ctx context.Context, token drivers.Token) (isDone bool, err error) {
	if a.deps.CopiesInline {
		_, err = a.syncNow(ctx, token.VM)
		return true, err
	}
	s := a.portSync.Load()
	if s == nil || s.token != token {
		s = a.startPortSync(ctx, token)
		brief, cancel := context.WithTimeout(ctx, portSyncWait)
		defer cancel()
		select {
		case <-s.done:
		case <-brief.Done():
			go func() {
				<-s.done
				a.Hasten()
			}()
		}
	}
	if s.isRunning() {
		return false, nil
	}
	return true, s.err
}

// portsNote implements saga.Input.PortsNote.
func (a *adapter) portsNote(token drivers.Token) string {
	if s := a.portSync.Load(); s != nil && s.token == token && !s.isRunning() {
		return s.note
	}
	return ""
}

// isRunning is false for nil.
func (s *portSync) isRunning() bool {
	if s == nil {
		return false
	}
	select {
	case <-s.done:
		return false
	default:
		return true
	}
}

func (a *adapter) startPortSync(ctx context.Context, token drivers.Token) *portSync {
	a.cancelPortSync()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &portSync{token: token, cancel: cancel, done: make(chan struct{})}
	a.portSync.Store(s)
	go func() {
		defer close(s.done)
		defer cancel()
		for {
			s.note, s.err = a.syncNow(ctx, token.VM)
			pending, isPending := errors.AsType[kind.Pending](s.err)
			if !isPending {
				return
			}
			paused, resume := context.WithCancel(ctx)
			a.deps.Clock.AfterFunc(pending.After, resume)
			<-paused.Done()
		}
	}()
	return s
}

// syncNow gives each error that may pass one reason, which tells it from the errors of the hypervisor.
func (a *adapter) syncNow(ctx context.Context, vm hcp.VMID) (note string, err error) {
	ctx, cancel := context.WithTimeout(ctx, portSyncTimeout)
	defer cancel()
	note, err = resource.SyncAndConfirm(ctx, a.deps.Syncer, string(vm))
	if _, isPending := errors.AsType[kind.Pending](err); err == nil || isPending && ctx.Err() == nil || isNetworkOutage(hcp.AsError(err)) {
		return note, err
	}
	if ctx.Err() != nil || hcp.AsError(err).Code.Entry().Retryable {
		return "", hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNetworkProvider,
			"the VM's ports cannot be set up, because the network provider is unavailable").
			WithHint("HCP retries automatically; the operator can see the cause with hcpctl provider list").WithCause(err)
	}
	return note, err
}

// skipsWorkers reports whether a job runs without the cluster's workers, so that an outage of the hypervisor does not
// delay it. Under a freeze it goes to them, because they hold it.
func (a *adapter) skipsWorkers(job *hcp.Job) bool {
	return job.Kind == hcp.JobSetSecurityGroups && a.deps.Freezes != nil && a.deps.Freezes().Of(job.Cluster, job.Project, job.Kind) == nil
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
