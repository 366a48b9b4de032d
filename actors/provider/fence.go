package provider

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Call is one provider call, in flight or ended.
type Call struct {
	Op      string
	Since   time.Time
	EndedAt time.Time
	Err     *hcp.Error
	// LockedBy is the lock that the call found on the machine.
	LockedBy string
}

// CallLog remembers the call in flight and the last that ended: what Explain shows.
type CallLog struct {
	mu       sync.Mutex
	inFlight *Call
	last     *Call
	failed   hcp.TaskRef // the last task whose failure was reported
	waiting  time.Time   // since when a call waits for the cluster's rate; zero: none does
}

// waits notes since when a call waits for the cluster's rate; zero: it waits no more.
func (l *CallLog) waits(since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = since
}

// Waiting is since when a call waits for the cluster's rate; zero: none does.
func (l *CallLog) Waiting() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiting
}

// Snapshot returns copies.
func (l *CallLog) Snapshot() (inFlight, last *Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inFlight != nil {
		c := *l.inFlight
		inFlight = &c
	}
	if l.last != nil {
		c := *l.last
		last = &c
	}
	return inFlight, last
}

func (l *CallLog) begin(op string, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inFlight = &Call{Op: op, Since: at}
}

func (l *CallLog) end(at time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inFlight == nil {
		return
	}
	l.last, l.inFlight = l.inFlight, nil
	l.last.EndedAt = at
	if err != nil {
		l.last.Err = hcp.AsError(err)
	}
}

// found adds a lock to the call that ended last.
func (l *CallLog) found(lockedBy string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil {
		l.last.LockedBy = lockedBy
	}
}

// Fenced is a driver for one run of one VM's job. Right before each mutating
// call it asks the store whether the intent still stands: no intent, no call.
// Every call gets its own deadline and is noted in the call log.
type Fenced struct {
	Inner drivers.Driver
	Check func(ctx context.Context) error
	// MaySend is asked by the driver right before it writes a mutating request; nil permits.
	MaySend func() error
	// Admit waits until the cluster's rate allows a call; nil: at once.
	Admit   func(ctx context.Context, log *CallLog) error
	Log     *CallLog
	Now     func() time.Time
	Timeout time.Duration
	// Observe is told of each call when it has ended; ctx names the work it was for. May be nil.
	Observe func(ctx context.Context, op string, began, ended time.Time, err error)
}

var _ drivers.Decorator = (*Fenced)(nil)

// Unwrap is the driver that the calls go to.
func (f *Fenced) Unwrap() drivers.Driver { return f.Inner }

// call runs one provider call under its deadline.
func call[T any](ctx context.Context, f *Fenced, op string, mutates bool, do func(ctx context.Context) (T, error)) (T, error) {
	var zero T
	if f.Admit != nil {
		if err := f.Admit(ctx, f.Log); err != nil {
			return zero, err
		}
	}
	if mutates {
		if err := f.Check(ctx); err != nil {
			return zero, err
		}
		ctx = drivers.WithPermit(ctx, f.MaySend)
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	began := f.Now()
	f.Log.begin(op, began)
	v, err := do(ctx)
	ended := f.Now()
	f.Log.end(ended, err)
	observed := err
	switch result := any(&v).(type) {
	case *drivers.Task:
		if err == nil && !result.Done {
			result.Ref.Call = op
		}
	case *polled:
		if err == nil {
			observed = f.Log.newFailure(*result)
		}
	}
	if f.Observe != nil {
		f.Observe(ctx, op, began, ended, observed)
	}
	return v, err
}

func (f *Fenced) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	return call(ctx, f, "probe", false, f.Inner.Probe)
}

func (f *Fenced) Prepare(ctx context.Context, tok drivers.Token, spec drivers.Spec, taken []string) (hcp.ProviderRef, error) {
	return call(ctx, f, "prepare", false, func(ctx context.Context) (hcp.ProviderRef, error) {
		return f.Inner.Prepare(ctx, tok, spec, taken)
	})
}

func (f *Fenced) Create(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, error) {
	return call(ctx, f, "create", true, func(ctx context.Context) (drivers.Task, error) {
		return f.Inner.Create(ctx, tok, ref, spec)
	})
}

func (f *Fenced) Configure(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, bool, error) {
	more := false
	task, err := call(ctx, f, "configure", true, func(ctx context.Context) (task drivers.Task, err error) {
		task, more, err = f.Inner.Configure(ctx, tok, ref, spec)
		return task, err
	})
	return task, more, err
}

func (f *Fenced) Start(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return call(ctx, f, "start", true, func(ctx context.Context) (drivers.Task, error) {
		return f.Inner.Start(ctx, tok, ref)
	})
}

func (f *Fenced) Stop(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, mode hcp.StopMode) (drivers.Task, error) {
	return call(ctx, f, "stop", true, func(ctx context.Context) (drivers.Task, error) {
		return f.Inner.Stop(ctx, tok, ref, mode)
	})
}

func (f *Fenced) Delete(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return call(ctx, f, "delete", true, func(ctx context.Context) (drivers.Task, error) {
		return f.Inner.Delete(ctx, tok, ref)
	})
}

// Poll may continue the task's operation. Most polls only read, so the fence is checked when the
// driver asks for its permit.
func (f *Fenced) Poll(ctx context.Context, task hcp.TaskRef) (drivers.TaskStatus, error) {
	p, err := call(ctx, f, "poll", false, func(ctx context.Context) (polled, error) {
		status, err := f.Inner.Poll(drivers.WithPermit(ctx, func() error {
			if err := f.Check(ctx); err != nil {
				return hcp.AsError(err)
			}
			if f.MaySend == nil {
				return nil
			}
			return f.MaySend()
		}), task)
		return polled{task, status}, err
	})
	return p.status, err
}

func (f *Fenced) Get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	o, err := call(ctx, f, "get", false, func(ctx context.Context) (drivers.Observation, error) {
		return f.Inner.Get(ctx, ref)
	})
	if o.Locked {
		f.Log.found(o.LockedBy)
	}
	return o, err
}

func (f *Fenced) Find(ctx context.Context, vm hcp.VMID) ([]hcp.ProviderRef, error) {
	return call(ctx, f, "find", false, func(ctx context.Context) ([]hcp.ProviderRef, error) {
		return f.Inner.Find(ctx, vm)
	})
}

func (f *Fenced) Inventory(ctx context.Context, yield func(drivers.Observation) error) ([]string, error) {
	return call(ctx, f, "inventory", false, func(ctx context.Context) ([]string, error) {
		return f.Inner.Inventory(ctx, yield)
	})
}

// Close does nothing: the driver belongs to the provider actor.
func (f *Fenced) Close() error { return nil }
