package libvirt

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// errandEnd bounds an order that writes or reads a machine's memory.
const errandEnd = 6 * time.Hour

// errand is one order that may take longer than a call. libvirt has no tasks, but it
// goes on when whoever asked is gone; so the call waits for a while, and then becomes
// a task of this process. After a restart the task is lost, and the machine tells.
type errand struct {
	done chan struct{}
	err  error // valid once done is closed
	told bool
}

type errands struct {
	mu   sync.Mutex
	byID map[string]*errand
}

func (e *errands) keep(one *errand) (id string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, old := range e.byID {
		if old.told {
			delete(e.byID, id)
		}
	}
	if e.byID == nil {
		e.byID = map[string]*errand{}
	}
	id = rand.Text()
	e.byID[id] = one
	return id
}

// send runs f on a connection of its own: a long answer must not take the place of
// a short one. f may outlive the call and the turn on the machine; libvirt itself
// lets nothing else onto the machine meanwhile.
func (d *Driver) send(ctx context.Context, p *place, name string, f func(context.Context, *golibvirt.Libvirt) error) (drivers.Task, error) {
	dctx, cancel := context.WithTimeout(ctx, p.host.ep.limit(dialWithin))
	s, err := openSession(dctx, p.host.ep)
	cancel()
	if err != nil {
		return drivers.Task{}, fail(&errLink{err: err}, opChange)
	}
	if ok, err := s.enter(ctx); !ok {
		s.close()
		return drivers.Task{}, fail(&errLink{err: errors.Join(err, errors.New("the connection was lost"))}, opChange)
	}
	if err := drivers.MaySend(ctx); err != nil {
		s.close()
		return drivers.Task{}, err
	}
	one := &errand{done: make(chan struct{})}
	go func() {
		defer close(one.done)
		defer s.close()
		long, cancel := context.WithTimeout(d.done, errandEnd)
		defer cancel()
		// the permit of ctx, not its end
		one.err = s.call(long, func(lv *golibvirt.Libvirt) error { return f(context.WithoutCancel(ctx), lv) })
		p.host.facts.drop(p.dom.UUID)
	}()
	patience, cancel := context.WithTimeout(ctx, d.timeout*2/3)
	defer cancel()
	select {
	case <-one.done:
		return drivers.Finished(""), one.err
	case <-patience.Done():
		if err := patience.Err(); errors.Is(err, context.Canceled) { // whoever asked is gone
			return drivers.Task{}, fail(&errLink{sent: true, err: err}, opChange)
		}
	}
	return drivers.Task{Ref: hcp.TaskRef{ID: d.errands.keep(one), Host: p.host.name, Op: name}}, nil
}

// Poll reports on a migration, or on an errand of this process.
func (d *Driver) Poll(ctx context.Context, task hcp.TaskRef) (drivers.TaskStatus, error) {
	if task.Op == opMigrate || task.Op == opAbortMigration {
		return d.pollMigration(ctx, task)
	}
	if task.Op == opMigrateDisk || task.Op == opAbortDiskMigration {
		return d.pollDiskCopy(ctx, task)
	}
	d.errands.mu.Lock()
	defer d.errands.mu.Unlock()
	one, known := d.errands.byID[task.ID]
	if !known {
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	select {
	case <-one.done:
	default:
		return drivers.TaskStatus{State: drivers.TaskRunning}, nil
	}
	one.told = true
	e := classify(one.err, opChange)
	switch {
	case e == nil:
		return drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}, nil
	case e.Code == hcp.CodeOutcomeUnknown:
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: e}, nil
}
