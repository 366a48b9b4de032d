package libvirt

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A migration has three steps: record it in the domain (migrate_state.go), copy the VM in the background, and clean up
// the host that does not have the VM afterwards (migrate_cleanup.go). A live migration is peer-to-peer, so libvirt
// completes it or rolls it back without HCP. A cold migration streams through this process and starts over if it ends.

const (
	opMigrate        = "migrate"
	opAbortMigration = "abort_migration"

	migrationPoll = 200 * time.Millisecond
)

// migrationRun is the part of a migration that runs in this process.
type migrationRun struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // Valid once done is closed.

	copied atomic.Uint64 // Bytes streamed through this process.
	total  uint64        // Bytes to stream.
}

func (r *migrationRun) isActive() bool {
	if r == nil {
		return false
	}
	select {
	case <-r.done:
		return false
	default:
		return true
	}
}

// migrationRuns holds the latest run of each domain until its cleanup.
type migrationRuns struct{ byUUID sync.Map }

func (m *migrationRuns) of(id golibvirt.UUID) *migrationRun {
	value, _ := m.byUUID.Load(id)
	r, _ := value.(*migrationRun)
	return r
}

func migrationTask(m migrationRecord, id golibvirt.UUID, op string) drivers.Task {
	return drivers.Task{Ref: hcp.TaskRef{ID: formatUUID(id), Host: m.Source, Op: op}}
}

// recordedMigration returns nil if the domain has no migration record.
func (d *Driver) recordedMigration(ctx context.Context, p *place) (*migration, error) {
	r, err := readMigrationRecord(ctx, p)
	if isCode(err, codeNoDomain) { // The migration has just ended.
		moved, err := d.locate(ctx, hcp.ProviderRef{ID: formatUUID(p.dom.UUID), Host: p.host.name})
		if err != nil || moved == nil {
			return nil, err
		}
		return d.recordedMigration(ctx, moved)
	}
	if err != nil || r == nil {
		return nil, err
	}
	return d.inspect(ctx, *r, p.dom.UUID, d.readSource)
}

// Migrate starts a migration, returns the task of the one in progress, or cleans up after one that has ended.
func (d *Driver) Migrate(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, host string) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	isCopying := d.migrations.of(p.dom.UUID).isActive() // Read first, so that the hosts show the result of a run that has ended.
	m, err := d.recordedMigration(ctx, p)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if m != nil {
		if m.phase == phaseSending || m.phase == phaseStayed && isCopying {
			if m.Target != host {
				return drivers.Task{}, cannotMigrate(fmt.Errorf("the VM is being migrated to host %s", m.Target))
			}
			return migrationTask(m.migrationRecord, p.dom.UUID, opMigrate), nil
		}
		if p, err = d.cleanUpMigration(ctx, tok.VM, m); err != nil {
			return drivers.Task{}, fail(err, opDelete)
		}
	}
	if p.host.name == host {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	plan, err := d.planMigration(ctx, p, host)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	return d.startMigration(ctx, plan)
}

func (d *Driver) startMigration(ctx context.Context, plan *migrationPlan) (drivers.Task, error) {
	if err := d.stopTrackingForMigration(ctx, plan.machine); err != nil {
		return drivers.Task{}, err
	}
	record, err := d.selectCopies(ctx, plan)
	if err != nil {
		return drivers.Task{}, fail(err, opVolume)
	}
	if err := writeMigrationRecord(ctx, plan.place, &record); err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	if record.Autostart {
		if err := run(ctx, plan.host, plan.setAutostart(false)); err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
	}
	d.traces.working(formatUUID(plan.dom.UUID), plan.mark.ID, plan.target.name, d.now())
	plan.target.owners.add(plan.mark.ID)
	for _, f := range plan.files {
		if home, _ := ourVolume(f.path); home != "" {
			plan.target.owners.add(home)
		}
	}

	long, cancel := context.WithCancel(context.WithoutCancel(ctx)) // It keeps the permit of ctx.
	r := &migrationRun{cancel: cancel, done: make(chan struct{})}
	for _, f := range plan.files {
		if f.isCopied && f.mirror == "" {
			r.total += f.size
		}
	}
	d.migrations.byUUID.Store(plan.dom.UUID, r)
	go func() {
		defer close(r.done)
		defer cancel()
		defer context.AfterFunc(d.done, cancel)()
		if r.err = d.prepareTarget(long, plan, &r.copied); r.err != nil {
			return
		}
		if r.err = d.recordCopies(long, plan, record); r.err != nil {
			return
		}
		if record.IsLive {
			r.err = d.migrateLive(long, plan)
		} else {
			r.err = d.defineOnTarget(long, plan)
		}
	}()
	return migrationTask(record, plan.dom.UUID, opMigrate), nil
}

// migrateLive returns when libvirt has finished. It never uses post-copy, in which a failed link loses the guest.
func (d *Driver) migrateLive(ctx context.Context, plan *migrationPlan) error {
	text := func(name, value string) golibvirt.TypedParam {
		return golibvirt.TypedParam{Field: name, Value: *golibvirt.NewTypedParamValueString(value)}
	}
	params := []golibvirt.TypedParam{text(golibvirt.MigrateParamURI, plan.route.data)}
	flags := golibvirt.MigrateLive | golibvirt.MigratePeer2peer | golibvirt.MigratePersistDest | golibvirt.MigrateUndefineSource |
		golibvirt.MigrateAutoConverge | golibvirt.MigrateAbortOnError
	if d.opts.migration.useTLS {
		flags |= golibvirt.MigrateTLS
	}
	for _, f := range plan.files {
		switch {
		case f.mirror == "":
		case f.isCopied:
			flags |= golibvirt.MigrateNonSharedInc
			params = append(params, text(golibvirt.MigrateParamMigrateDisks, f.mirror))
		default:
			// libvirt accepts only the shared file systems that it knows by type, whereas this directory was tested.
			flags |= golibvirt.MigrateUnsafe
		}
	}
	current := plan.current()
	relock, err := d.unlock(ctx, plan.host, plan.target, factsFrom(&current).blocks)
	if err != nil {
		return err
	}
	defer relock()
	// Closing the connection would not cancel the migration, so only Close ends this call early.
	return plan.host.stream(d.done, func(lv *golibvirt.Libvirt) error {
		if err := errors.Join(ctx.Err(), drivers.MaySend(ctx)); err != nil {
			return err
		}
		_, err := lv.DomainMigratePerform3Params(plan.dom, golibvirt.OptString{plan.route.control}, params, nil, flags)
		return err
	})
}

// defineOnTarget commits a cold migration. An abort waits for it, so that the define cannot arrive after the cleanup.
func (d *Driver) defineOnTarget(ctx context.Context, plan *migrationPlan) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := d.bounded(context.WithoutCancel(ctx))
	defer cancel()
	if err := plan.mustBeUnchanged(ctx); err != nil {
		return err
	}
	definition, err := domainText(ctx, plan.place, golibvirt.DomainXMLInactive|golibvirt.DomainXMLSecure)
	if err != nil {
		return err
	}
	return run(ctx, plan.target, func(lv *golibvirt.Libvirt) error {
		_, err := lv.DomainDefineXMLFlags(definition, 0)
		return err
	})
}

// AbortMigration cancels the copy and libvirt's job, and cleans up once both have ended.
func (d *Driver) AbortMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	r := d.migrations.of(p.dom.UUID)
	if r != nil {
		r.cancel()
	}
	patience, cancel := context.WithTimeout(ctx, d.timeout/3)
	defer cancel()
	for {
		isCopying := r.isActive()
		if err := abortOutgoingMigration(ctx, p); err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
		m, err := d.recordedMigration(ctx, p)
		switch {
		case err != nil:
			reportPartialCopies(ctx, p)
			return drivers.Task{}, fail(err, opRead)
		case m == nil:
			return drivers.Finished(drivers.NoteAlreadyAbsent), nil
		case m.phase == phaseArrived, m.phase == phaseStayed && !isCopying:
			_, err := d.cleanUpMigration(ctx, tok.VM, m)
			return drivers.Finished(""), fail(err, opDelete)
		case !waited(patience, migrationPoll):
			return migrationTask(m.migrationRecord, p.dom.UUID, opAbortMigration), nil
		}
	}
}

// abortOutgoingMigration needs only the source host. It leaves alone a migration that HCP did not start.
func abortOutgoingMigration(ctx context.Context, p *place) error {
	r, err := readMigrationRecord(ctx, p)
	var lock domainLock
	if err == nil && r != nil {
		lock, err = lockOf(ctx, p)
	}
	if lock.operation == golibvirt.DomainJobOperationStrMigrationOut {
		err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainAbortJob(p.dom) })
	}
	if libvirtCode(err) != 0 { // The job has ended or is past the point of no return.
		return nil
	}
	return err
}

// pollMigration asks the hosts, so it also works for a migration that another process started.
func (d *Driver) pollMigration(ctx context.Context, task hcp.TaskRef) (drivers.TaskStatus, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	p, err := d.locate(ctx, hcp.ProviderRef{ID: task.ID, Host: task.Host})
	if err != nil || p == nil {
		return drivers.TaskStatus{State: drivers.TaskLost}, err
	}
	r := d.migrations.of(p.dom.UUID)
	isCopying := r.isActive()
	m, err := d.recordedMigration(ctx, p)
	switch {
	case err != nil:
		return drivers.TaskStatus{}, fail(err, opRead)
	case m != nil && m.phase == phaseSending && m.source.isStuck:
		return drivers.TaskStatus{State: drivers.TaskRunning}, nil
	case m != nil && m.phase == phaseSending:
		return drivers.TaskStatus{State: drivers.TaskRunning, Progress: liveProgress(ctx, &m.source.place)}, nil
	case m != nil && m.phase == phaseStayed && isCopying:
		status := drivers.TaskStatus{State: drivers.TaskRunning, Progress: percent(r.copied.Load(), r.total)}
		if m.IsLive {
			status.Progress = status.Progress * livePreparationShare / 100
		}
		return status, nil
	case m != nil && m.phase == phaseArrived, p.host.name != task.Host, task.Op == opAbortMigration:
		return drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}, nil
	case r == nil || isCopying || r.err == nil:
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	if _, isLost := asLink(r.err); isLost {
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	e := classify(r.err, opChange)
	if libvirtCode(r.err) != 0 && e.Code != hcp.CodeNoCapacity {
		e = hcp.Errorf(hcp.CodeConflict, "migration_failed", "the hypervisor could not migrate the VM").WithCause(r.err)
	}
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: e}, nil
}

// livePreparationShare is the percentage of a live migration's progress that stands for preparing the target.
const livePreparationShare = 20

func liveProgress(ctx context.Context, p *place) int {
	ctx, cancel := context.WithTimeout(ctx, p.host.ep.limit(lockPatience))
	defer cancel()
	sent, _ := call(ctx, p.host, func(lv *golibvirt.Libvirt) (int, error) { // Progress is best-effort.
		_, _, _, _, processed, remaining, _, _, _, _, _, _, err := lv.DomainGetJobInfo(p.dom)
		return percent(processed, processed+remaining), err
	})
	return livePreparationShare + sent*(100-livePreparationShare)/100
}

// percent stays below 100, which means done.
func percent(part, whole uint64) int { return int(min(99, part*100/max(whole, 1))) }
