package vm

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

// Copier copies one disk, as diskcopy.Copier does.
type Copier = provider.Copier

// remote is an actor's connection to the cluster of its VM's counterpart. It lasts while one job runs without a
// failure, so that a retry gets the cluster's current settings. Workers open it, and the actor closes it.
type remote struct {
	job     hcp.JobID
	cluster hcp.ClusterID

	mu       sync.Mutex
	session  *provider.Session
	transfer *transfer // the last one that used it
	isClosed bool
}

// transfer is a copy that runs in the background.
type transfer struct {
	token  drivers.Token
	volume string
	cancel context.CancelFunc
	done   chan struct{}
	live   *liveness.Tracker

	mu    sync.Mutex
	state saga.Copy
}

// remoteFor returns the connection for a job, or nil if the job does not need one.
func (a *adapter) remoteFor(job *hcp.Job) *remote {
	a.releaseRemote()
	if cluster, isNeeded := a.remoteCluster(job); a.remote == nil && isNeeded {
		a.remote = &remote{job: job.ID, cluster: cluster}
	}
	return a.remote
}

// remoteCluster is the other cluster of a job. The other jobs that copy disks have none, and need a remote only to end their copy.
func (a *adapter) remoteCluster(job *hcp.Job) (_ hcp.ClusterID, isNeeded bool) {
	if c := a.State.VM.Counterpart; c != nil && job.Kind.IsMove() {
		return c.Cluster, true
	}
	return "", copiesDisks(job.Kind)
}

// releaseRemote closes a connection that the running job no longer uses.
func (a *adapter) releaseRemote() {
	if a.remote == nil {
		return
	}
	if job := a.State.queue().Head(); job == nil || job.ID != a.remote.job || !job.NextAttemptAt.IsZero() {
		a.closeRemote()
	} else if cluster, isNeeded := a.remoteCluster(job); !isNeeded || cluster != a.remote.cluster {
		a.closeRemote()
	}
}

// closeRemote cancels the copy in progress, and closes the driver once that has ended.
func (a *adapter) closeRemote() {
	r := a.remote
	if a.remote = nil; r == nil {
		return
	}
	go func() {
		r.mu.Lock()
		r.isClosed = true
		t, s := r.transfer, r.session
		r.mu.Unlock()
		if t != nil {
			t.cancel()
			<-t.done
		}
		if s != nil {
			_ = s.Driver.Close()
		}
	}()
}

var _ saga.Mover = mover{}

// mover implements saga.Mover for one step.
type mover struct {
	w    *worker
	vm   hcp.VM
	step hcp.Step
}

func superseded() error {
	return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonFenced, "the job no longer runs on this node")
}

func (m mover) Remote(ctx context.Context) (saga.Remote, error) {
	r := m.w.remote
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isClosed {
		return saga.Remote{}, superseded()
	}
	if r.session == nil {
		ctx, cancel := context.WithTimeout(ctx, m.w.session.CallTimeout)
		defer cancel()
		s, err := m.w.a.deps.OpenRemote(ctx, r.cluster)
		if err != nil {
			return saga.Remote{}, err
		}
		r.session = &s
	}
	s := *r.session
	return saga.Remote{
		Driver:     m.w.driver(m.step, r.cluster, s),
		Settle:     s.Info.SettleTime,
		IsSameKind: s.DriverName == m.w.session.DriverName,
		Spec: func() (drivers.Spec, error) {
			spec, err := m.w.a.spec(m.vm.Switched())
			spec.Cordoned, spec.BlankDisk = s.Cordoned, true
			return spec, err
		},
	}, nil
}

func (m mover) IsRefTaken(ctx context.Context, ref string) (bool, error) {
	_, err := m.w.a.deps.Store.VMByRef(ctx, m.w.remote.cluster, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return err == nil, err
}

func (m mover) Copy(req diskcopy.Request) saga.Copy {
	a, r := m.w.a, m.w.remote
	t := a.transfer.Load()
	if t != nil && t.token == req.Token && t.volume == req.Volume {
		return t.update(func(*saga.Copy) {})
	}
	if !m.CancelCopy() { // An earlier attempt must not write to the same disk.
		return saga.Copy{}
	}
	ctx, live := liveness.Track(context.Background())
	ctx, cancel := context.WithCancel(ctx)
	t = &transfer{token: req.Token, volume: req.Volume, cancel: cancel, live: live, done: make(chan struct{})}
	r.mu.Lock()
	r.transfer = t
	if r.isClosed {
		cancel()
	}
	r.mu.Unlock()
	a.transfer.Store(t)
	run := func() {
		defer close(t.done)
		defer cancel()
		sum, err := a.deps.Copier.Copy(ctx, req, func(percent int) { t.update(func(c *saga.Copy) { c.Percent = percent }) })
		t.update(func(c *saga.Copy) { c.SHA256, c.Err = sum, err })
	}
	if a.deps.CopiesInline {
		run()
	} else {
		go run()
	}
	return t.update(func(*saga.Copy) {})
}

func (m mover) CancelCopy() bool {
	t := m.w.a.transfer.Load()
	if t == nil {
		return true
	}
	t.cancel()
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

func (t *transfer) update(change func(*saga.Copy)) saga.Copy {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.state)
	t.state.Moved, t.state.Wait = t.live.Moves(), t.live.Wait()
	return t.state
}
