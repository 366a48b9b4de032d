package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// maxShutdownWait limits one shutdown task outside HA. The task locks the VM, and a guest that was
// still booting has missed its request, so a longer stop is a series of requests.
const maxShutdownWait = time.Minute

// Start powers on, or lets a machine run on that was paused or saved. One under high
// availability is started by its manager, which Proxmox asks by itself.
func (d *Driver) Start(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		if isRetired(m.conf.tags()) {
			return drivers.Task{}, drivers.Retired()
		}
		if s.power() == hcp.PowerRunning {
			return drivers.Finished(drivers.NoteAlreadyRunning), nil
		}
		if s.HA.State == haStateError {
			return drivers.Task{}, d.explainHAError(ctx, m)
		}
		if t, is := d.underWay(ctx, m, opTaskStart, "qmstart", "hastart", "qmresume"); is {
			return t, nil
		}
		if err := d.reinsertSeed(ctx, m, tok.VM); err != nil { // A migration that was given up may have left it ejected.
			return drivers.Task{}, err
		}
		return d.order(ctx, m, opTaskStart, s.wakeVerb(), nil)
	})
}

// wakeVerb returns the request that makes a VM run: resume if it has a QEMU process, otherwise start.
func (s state) wakeVerb() string {
	if s.Status == "running" {
		return "resume"
	}
	return "start"
}

// Stop asks the guest to shut down, or cuts the power. While one such request
// runs, another would only wait for its lock, so that the one under way is the answer.
func (d *Driver) Stop(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, mode hcp.StopMode) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		isHA := s.HA.Managed.isSet()
		willReturn := isHA && s.HA.State == "started" // its manager starts it again
		isHibernated := s.power() == hcp.PowerSuspended && s.Status == "stopped"
		switch {
		case s.power() == hcp.PowerStopped && !willReturn:
			return drivers.Finished(drivers.NoteAlreadyStopped), nil
		case isHibernated && mode != hcp.StopGraceful && m.conf["vmstate"] != "" && !m.conf["protection"].isSet():
			return drivers.Finished(""), d.discardMemory(ctx, m, tok.VM)
		case isHibernated: // Only a running guest can shut down, and protection also covers the saved memory.
			return d.order(ctx, m, opTaskStop, "start", nil)
		case mode == hcp.StopGraceful:
			return d.shutDown(ctx, m, isHA)
		}
		if t, is := d.underWay(ctx, m, opTaskStop, "qmstop"); is {
			return t, nil
		}
		if m.conf.isLocked() { // The task would only fail.
			return drivers.Task{}, m.busy()
		}
		var params url.Values
		if !isHA { // a graceful stop holds the machine's lock for a minute
			params = url.Values{"overrule-shutdown": {"1"}}
		}
		return d.order(ctx, m, opTaskStop, "stop", params)
	})
}

// discardMemory deletes the saved memory of a hibernated VM, which also removes its lock.
func (d *Driver) discardMemory(ctx context.Context, m *machine, vm hcp.VMID) error {
	return d.edit(ctx, m, func(c config) (url.Values, error) {
		if err := m.mustBe(vm); err != nil || c["vmstate"] == "" {
			return nil, err
		}
		return url.Values{"delete": {"vmstate"}}, nil
	})
}

// shutDown asks the guest to shut down.
//
// Proxmox hands the request for an HA resource to the HA manager, which always powers the VM off
// at the timeout. There is no way around that: HA restarts a guest that shuts down by itself, an
// endless timeout blocks later forced stops, and suspending HA for the VM needs Sys.Console on /.
func (d *Driver) shutDown(ctx context.Context, m *machine, isHA bool) (drivers.Task, error) {
	terms, hasTerms := drivers.ShutdownTerms(ctx)
	op, timeout := opTaskStop, min(terms.Timeout, maxShutdownWait)
	if isHA {
		op, timeout = drivers.OpShutdownOrPowerOff, terms.Timeout
		if hasTerms && !terms.MayPowerOff {
			return drivers.Task{Ref: hcp.TaskRef{Op: op}}, nil
		}
	}
	if t, is := d.underWay(ctx, m, op, "qmshutdown", "qmstop", "hastop"); is {
		return t, nil
	}
	params := url.Values{}
	if hasTerms { // HA takes a timeout of 0 for an immediate power-off.
		params.Set("timeout", strconv.Itoa(max(int((timeout+time.Second-1)/time.Second), 1)))
	}
	return d.order(ctx, m, op, "shutdown", params)
}

// wasForcedOff reports whether the shutdown that the task started ended in a power-off. That task
// succeeds either way, so only its log tells.
func (d *Driver) wasForcedOff(ctx context.Context, t taskID) (bool, error) {
	list, err := d.api.tasks(ctx, t.node, url.Values{"source": {"all"}, "vmid": {t.id}, "since": {strconv.FormatInt(t.startedAt(), 10)}})
	if err != nil {
		return false, fail(err, opRead)
	}
	for _, one := range list {
		switch one.kind {
		case "qmstop":
			return true, nil
		case "qmshutdown":
			lines, err := d.taskLog(ctx, one.taskID)
			return containsAny(lines, "terminating now with SIG", "stop instead of shutdown"), err
		}
	}
	return false, nil
}

// order switches a machine. What its guest said before is then of another boot.
func (d *Driver) order(ctx context.Context, m *machine, op, verb string, params url.Values) (drivers.Task, error) {
	d.agents.drop(m.id)
	return d.task(ctx, http.MethodPost, m.path("status", verb), params, op)
}
