package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// nic returns a NIC with a locally administered MAC address that follows from the machine's ID.
func (l *lab) nic(m *machine, n int) hcp.NIC {
	id := m.id.Short()
	return hcp.NIC{On: l.Network, MAC: fmt.Sprintf("02:%02x:%s:%s:%s:%s", n, id[0:2], id[2:4], id[4:6], id[6:8])}
}

// specOf describes a small VM with a blank disk.
func (l *lab) specOf(m *machine) drivers.Spec {
	spec := drivers.Spec{
		VM:           m.id,
		Name:         "hcp-verify-" + m.id.Short(),
		Hostname:     "hcp-verify",
		Installation: installation,
		VCPUs:        1,
		MemoryMiB:    256,
		DiskGiB:      1,
		BlankDisk:    true,
		Firmware:     hcp.FirmwareBIOS,
		Pool:         l.Pool,
		Cordoned:     l.Cordoned,
	}
	spec.SetNICs([]hcp.NIC{l.nic(m, 0)})
	return spec
}

// create makes a stopped VM. Another create may take the provider ID first.
func (l *lab) create(ctx context.Context, m *machine, spec drivers.Spec) (err error) {
	ctx = l.about(ctx, m)
	m.spec, m.patterns = spec, map[string]pattern{}
	for taken := []string{}; ; taken = append(taken, m.ref.ID) {
		if m.ref, err = l.Driver.Prepare(ctx, l.token(m.id), spec, taken); err != nil {
			return err
		}
		err = l.do(ctx, m.id, func(tok drivers.Token) (drivers.Task, error) { return l.Driver.Create(ctx, tok, m.ref, spec) })
		if err == nil {
			break
		} else if hcp.AsError(err).Reason != "ref_taken" || len(taken) == 5 {
			return err
		}
	}
	const configured = "configured"
	err = l.until(ctx, m.id, configured, func(tok drivers.Token) (drivers.Task, error) {
		task, hasMore, err := l.Driver.Configure(ctx, tok, m.ref, spec)
		if err == nil && !task.Done {
			err = l.finish(ctx, task.Ref)
		}
		if hasMore {
			return drivers.Finished(""), err
		}
		return drivers.Finished(configured), err
	})
	if err != nil {
		return err
	}
	return l.expectPower(ctx, m, hcp.PowerStopped)
}

// expect waits until the hypervisor shows the machine as wanted, and learns its host.
func (l *lab) expect(ctx context.Context, m *machine, what string, isSo func(drivers.Observation) bool) error {
	return l.await(ctx, func() error {
		o, err := l.Driver.Get(ctx, m.ref)
		if err != nil {
			return err
		}
		m.ref = o.Ref
		if !o.Marked(m.id) || o.Locked || !isSo(o) {
			return notYet("the VM should be %s, but is %s on host %s with %d vCPUs, %d MiB and %d GiB",
				what, o.Power, o.Ref.Host, o.VCPUs, o.MemoryMiB, o.DiskGiB)
		}
		return nil
	})
}

func (l *lab) expectPower(ctx context.Context, m *machine, power hcp.Power) error {
	return l.expect(ctx, m, string(power), func(o drivers.Observation) bool { return o.Power == power })
}

type powerCall = func(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error)

func (l *lab) changePower(ctx context.Context, m *machine, ask powerCall, to hcp.Power) error {
	if err := l.do(ctx, m.id, func(tok drivers.Token) (drivers.Task, error) { return ask(ctx, tok, m.ref) }); err != nil {
		return err
	}
	return l.expectPower(ctx, m, to)
}

// stop cuts the power, because the VM has no operating system. A suspended VM needs more than one request.
func (l *lab) stop(ctx context.Context, m *machine) error {
	return l.await(ctx, func() error {
		switch o, err := l.Driver.Get(ctx, m.ref); {
		case err != nil || o.Power == hcp.PowerStopped && !o.Locked:
			return err
		default:
			err = l.do(ctx, m.id, func(tok drivers.Token) (drivers.Task, error) { return l.Driver.Stop(ctx, tok, m.ref, hcp.StopForce) })
			return cmp.Or(err, notYet("the VM is still %s", o.Power))
		}
	})
}

// running starts a machine, calls use and stops it.
func (l *lab) running(ctx context.Context, m *machine, use func() error) error {
	return inOrder(
		func() error { return l.changePower(ctx, m, l.Driver.Start, hcp.PowerRunning) },
		use,
		func() error { return l.stop(ctx, m) },
	)
}

// inOrder stops at the first error.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (l *lab) disks() drivers.DiskManager {
	manager, _ := drivers.As[drivers.DiskManager](l.Driver)
	return manager
}

// expectVolume waits until the hypervisor shows the machine's volume as wanted, and learns its storage.
func (l *lab) expectVolume(ctx context.Context, m *machine, isAttached bool, gib int) error {
	return l.await(ctx, func() error {
		all, err := l.disks().Volumes(l.about(ctx, m), m.id, m.ref)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(v drivers.Volume) bool { return v.Name == m.volume.name })
		if i < 0 {
			return notYet("the volume is missing")
		}
		m.volume.storage = all[i].Storage
		if all[i].IsAttached != isAttached || all[i].SizeGiB != gib {
			return notYet("the volume should have %d GiB and be attached (%t), but is %+v", gib, isAttached, all[i])
		}
		return nil
	})
}

func (l *lab) setAttached(ctx context.Context, m *machine, isAttached bool) error {
	change := l.disks().DetachVolume
	if isAttached {
		change = l.disks().AttachVolume
	}
	err := l.do(ctx, m.id, func(tok drivers.Token) (drivers.Task, error) {
		return change(l.about(ctx, m), tok, m.ref, m.volume.name)
	})
	if err != nil {
		return err
	}
	return l.expectVolume(ctx, m, isAttached, 1)
}

func (l *lab) addVolume(ctx context.Context, m *machine) error {
	create := func(tok drivers.Token) (drivers.Task, error) {
		return l.disks().CreateVolume(l.about(ctx, m), tok, m.ref, m.volume.name, 1)
	}
	return inOrder(
		func() error { return l.do(ctx, m.id, create) },
		func() error { return l.expectVolume(ctx, m, false, 1) },
		func() error { return l.setAttached(ctx, m, true) },
	)
}
