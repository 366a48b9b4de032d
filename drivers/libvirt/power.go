package libvirt

import (
	"context"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The states and reasons of a domain that are told apart here.
const (
	stateRunning     = 1
	stateBlocked     = 2
	statePaused      = 3
	stateShutdown    = 4 // on its way down, still running
	stateShutoff     = 5
	stateCrashed     = 6 // The guest panicked, and QEMU still runs.
	statePMSuspended = 7 // The guest went to sleep by itself, and its memory stays on the host.

	pausedUser    = 1
	pausedSave    = 3
	pausedIOError = 5
	pausedCrashed = 10

	shutoffCrashed = 3 // QEMU ended without a shutdown, or the guest panicked.
	shutoffSaved   = 5 // its memory is kept in a file
	shutoffDaemon  = 8 // libvirtd killed a QEMU that it could not reconnect to.
)

func powerOf(state, reason int32) hcp.Power {
	switch state {
	case stateRunning, stateBlocked, stateShutdown:
		return hcp.PowerRunning
	case statePaused, stateCrashed, statePMSuspended:
		return hcp.PowerPaused
	case stateShutoff:
		if reason == shutoffSaved {
			return hcp.PowerSuspended
		}
		return hcp.PowerStopped
	}
	return hcp.PowerUnknown
}

// isPausedForJob reports whether a job, such as a migration or a dump, may be what holds the guest.
func isPausedForJob(state, reason int32) bool {
	return state == statePaused && reason != pausedUser && reason != pausedIOError
}

func isCrashed(state, reason int32) bool {
	return state == stateCrashed || state == statePaused && reason == pausedCrashed
}

// shutoffReason reduces libvirt's reason to shutoffSaved, shutoffCrashed or 0.
func shutoffReason(reason int32, isSaved bool) int32 {
	switch {
	case isSaved:
		return shutoffSaved
	case reason == shutoffCrashed, reason == shutoffDaemon:
		return shutoffCrashed
	}
	return 0
}

// domainState asks a machine that is off for saved memory, too. The reason does not
// tell it: libvirtd forgets it with a restart, and keeps it when the memory is dropped.
func domainState(ctx context.Context, p *place) (state, reason int32, err error) {
	pair, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) ([2]int32, error) {
		s, r, err := lv.DomainGetState(p.dom, 0)
		if err != nil || s != stateShutoff {
			return [2]int32{s, r}, err
		}
		has, err := lv.DomainHasManagedSaveImage(p.dom, 0)
		return [2]int32{s, shutoffReason(r, has == 1)}, err
	})
	return pair[0], pair[1], err
}

// Start powers on, or reads saved memory back. It first notes the leases that are
// there: only a newer one is an address of this boot.
func (d *Driver) Start(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	state, reason, err := domainState(ctx, p)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	_ = d.armBootCounter(ctx, p.host)
	task := drivers.Finished("")
	switch state {
	case stateRunning, stateBlocked:
		return drivers.Finished(drivers.NoteAlreadyRunning), nil
	case stateShutdown:
		return drivers.Task{}, busyWith("domain "+p.dom.Name+" is shutting down", nil)
	case statePaused, stateCrashed, statePMSuspended:
		err = d.unpause(ctx, p, state, reason)
	default:
		if reason == shutoffSaved {
			task, err = d.wake(ctx, p)
			break
		}
		if mark, err := readMetadata(ctx, p.host, p.dom, retiredNS); err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		} else if mark != "" {
			return drivers.Task{}, drivers.Retired()
		}
		if err := d.noteBoot(ctx, p); err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
		if err := d.endMigrationToRemovedHost(ctx, tok.VM, p); err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
		if err := d.checkRBDBeforeStart(ctx, p); err != nil {
			return drivers.Task{}, err
		}
		err = d.powerOn(ctx, p)
	}
	if err == nil {
		return task, nil
	}
	// what counts is what is: another request may have started it meanwhile
	if libvirtCode(err) != 0 {
		if state, _, again := domainState(ctx, p); again == nil && state == stateRunning {
			return drivers.Finished(drivers.NoteAlreadyRunning), nil
		}
	}
	return drivers.Task{}, fail(err, opStart)
}

// powerOn starts the domain; networks that a reboot of the host left inactive are
// started and it is tried once more.
func (d *Driver) powerOn(ctx context.Context, p *place) error {
	relock, err := d.unlockDomain(ctx, p)
	if err != nil {
		return err
	}
	defer relock()
	create := func() error {
		return run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
			_, err := lv.DomainCreateWithFlags(p.dom, 0)
			return err
		})
	}
	err = create()
	if !isCode(err, codeOperationInvalid, codeNoNetwork, codeInternal) {
		return err
	}
	if again, nerr := d.startNetworks(ctx, p); nerr != nil {
		return nerr
	} else if again {
		return create()
	}
	return err
}

// startNetworks reports whether one of the machine's networks was not active.
func (d *Driver) startNetworks(ctx context.Context, p *place) (any bool, err error) {
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return false, nil // the start tells more
	}
	for _, n := range f.networks {
		started, err := ensureNetwork(ctx, p.host, n)
		if err != nil {
			return any, err
		}
		any = any || started
	}
	return any, nil
}

// Stop asks once: gracefully by the power button, or by force, and then it is
// off when Stop returns. Only a forced stop drops memory that was saved to a file,
// because for the guest that is a power cut.
func (d *Driver) Stop(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, mode hcp.StopMode) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	state, reason, err := domainState(ctx, p)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if state == stateShutoff {
		if reason == shutoffSaved && mode == hcp.StopGraceful {
			return drivers.Task{}, suspended
		}
		if reason == shutoffSaved {
			err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainManagedSaveRemove(p.dom, 0) })
			return drivers.Finished(""), fail(err, opStop)
		}
		return drivers.Finished(drivers.NoteAlreadyStopped), nil
	}
	if err := d.checkClose(ctx, p, mode); err != nil {
		return drivers.Task{}, err
	}
	if mode == hcp.StopGraceful {
		if err := d.prepareShutdown(ctx, p, state, reason); err != nil {
			return drivers.Task{}, err
		}
		err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainShutdownFlags(p.dom, golibvirt.DomainShutdownAcpiPowerBtn)
		})
	} else {
		err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainDestroyFlags(p.dom, 0) })
		if err == nil || libvirtCode(err) != 0 {
			return drivers.Finished(""), confirmOff(ctx, p, err)
		}
	}
	if isCode(err, codeOperationInvalid) && confirmOff(ctx, p, nil) == nil {
		return drivers.Finished(drivers.NoteAlreadyStopped), nil
	}
	return drivers.Task{Done: err == nil}, fail(err, opStop)
}

// prepareShutdown fails if the guest cannot react to the power button.
func (d *Driver) prepareShutdown(ctx context.Context, p *place, state, reason int32) error {
	if err := p.mustBeUnlocked(ctx); err != nil {
		return err
	}
	switch {
	case isCrashed(state, reason):
		return errGuestCrashed
	case state == statePaused && reason == int32(golibvirt.DomainPausedShuttingDown):
		return busyWith("domain "+p.dom.Name+" is shutting down", nil)
	case isPausedForJob(state, reason):
		// The job may have ended, and resumed the guest, since the state was read.
		if now, _, err := domainState(ctx, p); err != nil || now != statePaused {
			return busyWith("domain "+p.dom.Name+" changed its state", err)
		}
		return errPaused
	case powerOf(state, reason) == hcp.PowerPaused:
		return errPaused
	}
	return busyWith("", d.thawAbandoned(ctx, p))
}

// confirmOff looks until the machine is off, or says the truth: after said, the
// hypervisor's own complaint, one look is enough.
func confirmOff(ctx context.Context, p *place, said error) error {
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		state, _, err := domainState(ctx, p)
		switch {
		case isCode(err, codeNoDomain): // it was transient
			return nil
		case err != nil:
			return fail(err, opStop)
		case state == stateShutoff:
			return nil
		case said != nil:
			return fail(said, opStop)
		}
		if !waited(ctx, pause) {
			return hcp.Errorf(hcp.CodeOutcomeUnknown, "still_running", "the VM is still running after the stop request")
		}
	}
}
