package provider

import (
	"context"
	"maps"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (a *Actor) onWork(w Work) {
	if a.cluster.ID == "" || a.cluster.Deleted {
		go w.Refused(hcp.Errorf(hcp.CodeProviderUnavailable, "no_cluster", "the VM's cluster is no longer registered"))
		return
	}
	if a.queue.len() >= a.deps.Policy.Queue {
		go w.Refused(hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the hypervisor's work queue is full"))
		return
	}
	if seat, has := a.seats[w.VM]; has {
		if w.seated = seat.kind == w.Kind; !w.seated {
			delete(a.seats, w.VM) // another job has the turn: the task is nobody's wait any more
		}
	}
	a.queue.push(w, a.deps.Clock.Now())
	a.dispatch()
}

// dispatch starts queued work that nothing holds, while the breaker allows it.
func (a *Actor) dispatch() {
	if a.queue.len() == 0 {
		return
	}
	a.settleFreezes()
	for {
		w, ok := a.queue.pop(func(c class) bool { return a.heldBy(c) == nil })
		if !ok {
			return
		}
		if a.driver == nil {
			go w.Refused(a.notOpen())
			continue
		}
		if a.refusesUnseen(w) || a.refusesForLostHost(w) {
			continue
		}
		settle, err := a.breaker.Allow()
		if err != nil {
			go w.Refused(hcp.Errorf(hcp.CodeProviderUnavailable, "breaker_open", "the hypervisor is unreachable and the circuit breaker is open").
				WithCause(a.lastTrouble()))
			continue
		}
		a.run(w, settle)
	}
}

func (a *Actor) lastTrouble() error {
	if a.reach.Reason == "" {
		return nil
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, a.reach.Reason, "the last probe failed")
}

func (a *Actor) notOpen() *hcp.Error {
	if a.openErr != nil {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "not_open", "the hypervisor cannot be used with its current configuration").WithCause(a.openErr)
	}
	return gone()
}

func (a *Actor) run(w queued, settle func(error)) {
	a.running++
	if a.lostHostOf(w.VM) != "" {
		a.triesLostHost = w.VM
	}
	a.atWork[w.Kind]++
	a.noteSource(w.Work)
	t := a.tenure
	t.works++
	if w.Mutates {
		a.mutating[w.VM]++
	}
	s := a.session()
	s.Frozen = w.frozen
	stays := false // of the worker's goroutine until it tells
	s.Stay = func() { stays = true }
	delete(a.seats, w.VM)
	a.self.Go(func() {
		var err error
		done := false
		defer func() {
			// A worker that panics must still give its place back; the panic itself goes on.
			if !done {
				a.self.Tell(worked{w.VM, w.Kind, w.Mutates, false, hcp.Errorf(hcp.CodeInternal, "worker_failed", "a worker failed"), settle, t})
			}
		}()
		err = w.Do(context.Background(), s)
		done = true
		a.self.Tell(worked{w.VM, w.Kind, w.Mutates, stays, err, settle, t})
	})
}

func (a *Actor) session() Session {
	s := Session{Driver: a.driver, DriverName: a.cluster.Driver, ClusterEpoch: a.epoch, Holder: a.holder,
		CallTimeout: a.deps.Policy.CallTimeout, MaySend: a.deps.Standing.MayAct, Admit: a.pace.admit, Uploads: a.uploads,
		Cordoned: a.cluster.CordonedHosts(), Report: func(o drivers.Observation) { a.self.Tell(reported{obs: o}) }, Record: a.record}
	if a.cluster.Info != nil {
		s.Info = *a.cluster.Info
	}
	return s
}

func (a *Actor) onWorked(m worked) {
	a.running--
	a.atWork[m.kind]--
	m.tenure.works--
	if a.triesLostHost == m.vm {
		a.triesLostHost = ""
	}
	a.closeFormer(m.tenure)
	if m.stays {
		a.seats[m.vm] = seat{m.kind, a.deps.Clock.Now()}
	}
	if a.lostHostOf(m.vm) != "" {
		m.settle(nil) // one dead host is no reason to turn away the work of the others
	} else {
		m.settle(m.err)
	}
	if m.mutated {
		a.moment++
		a.mutated[m.vm] = mutation{a.moment, a.deps.Clock.Now()}
		if a.mutating[m.vm]--; a.mutating[m.vm] <= 0 {
			delete(a.mutating, m.vm)
		}
	}
	if m.err != nil && hcp.AsError(m.err).Reason == hcp.ReasonFenced {
		a.checkClaim()
	}
	if isAway(m.err) && a.reach.Reachable && !a.isProbing {
		a.probe(nil) // ask at once whether the provider is away, or only this call failed
	}
	a.rest()
	a.dispatch()
}

func (a *Actor) onUse(m Use) {
	if a.isMoving || a.isDraining || a.takeover.IsLeaving() {
		go m.Do(Session{}, moved()) // an upload or a console would outlast this owner
		return
	}
	if a.driver == nil {
		go m.Do(Session{}, a.notOpen())
		return
	}
	s := a.session()
	a.lend(func() { m.Do(s, nil) })
}

// openDriver makes the driver from the record and its sealed credentials.
func (a *Actor) openDriver() {
	a.retireDriver()
	driver, err := a.open(a.cluster, nil)
	if err != nil {
		old := a.openErr
		a.driver, a.openErr = nil, hcp.AsError(err)
		if old == nil || old.Error() != a.openErr.Error() { // it is tried again at every probe
			a.log.Error("failed to initialize the driver", "driver", a.cluster.Driver, "err", err, "fields", a.openErr.Fields)
		}
		return
	}
	a.driver, a.openErr, a.tenure = driver, nil, &tenure{driver: driver}
	a.pace.set(a.cluster.Options)
	a.settled.mustList = true
	a.watch()
}

// open makes a driver of a record; without credentials it takes those stored.
// Openers dial nothing: it is quick.
func (a *Actor) open(record hcp.Cluster, sealed hcp.Sealed) (drivers.Driver, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	record.ID = a.id
	open, cfg, err := a.deps.driverConfig(ctx, record, sealed)
	if err != nil {
		return nil, err
	}
	cfg.FormatEnabled = func(f hcp.Format) bool { return a.installation().FormatEnabled(f) }
	return open(ctx, cfg)
}

func (d *Deps) driverConfig(ctx context.Context, record hcp.Cluster, sealed hcp.Sealed) (open drivers.Opener, cfg drivers.Config, err error) {
	open, ok := d.Openers[record.Driver]
	if !ok {
		return nil, cfg, hcp.Errorf(hcp.CodeInvalidRequest, "unknown_driver", "this build does not include the driver %q", record.Driver)
	}
	if sealed == nil {
		if sealed, err = d.Store.Secret(ctx, hcp.CredentialContext(record.ID)); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, cfg, err
		}
	}
	var credentials []byte
	if len(sealed) > 0 {
		if credentials, err = d.Sealer.Open(sealed, hcp.CredentialContext(record.ID)); err != nil {
			return nil, cfg, err
		}
	}
	options := maps.Clone(record.Options)
	maps.DeleteFunc(options, func(name, _ string) bool { return isGovernors(name) })
	return open, drivers.Config{Cluster: record.ID, Endpoint: record.Endpoint, Options: options,
		Credentials: credentials, CallTimeout: d.Policy.CallTimeout, Now: d.Clock.Now, Log: d.Log}, nil
}

// watch listens for hints where the driver has them; each makes a look.
func (a *Actor) watch() {
	w, ok := drivers.As[drivers.Watcher](a.driver)
	if !ok {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	a.watchEnds = cancel
	go func() {
		for ctx.Err() == nil {
			err := w.Watch(ctx, func(vm hcp.VMID) { a.self.Tell(Look{vm}) })
			if ctx.Err() != nil {
				return
			}
			a.log.Debug("provider watch ended; restarting it", "err", err)
			again := make(chan struct{})
			a.deps.Clock.AfterFunc(time.Second, func() { close(again) })
			select {
			case <-again:
			case <-ctx.Done():
			}
		}
	}()
}
