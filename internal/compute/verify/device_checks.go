package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func nothing() error { return nil }

func (l *lab) startAndStop(ctx context.Context) error { return l.running(ctx, l.main, nothing) }

func (l *lab) pause(ctx context.Context) error {
	pauser, _ := drivers.As[drivers.Pauser](l.Driver)
	return l.interrupt(ctx, pauser.Pause, hcp.PowerPaused, pauser.Resume)
}

func (l *lab) suspend(ctx context.Context) error {
	suspender, _ := drivers.As[drivers.Suspender](l.Driver)
	return l.interrupt(ctx, suspender.Suspend, hcp.PowerSuspended, suspender.Resume)
}

func (l *lab) interrupt(ctx context.Context, hold powerCall, held hcp.Power, resume powerCall) error {
	return l.running(ctx, l.main, func() error {
		return inOrder(
			func() error { return l.changePower(ctx, l.main, hold, held) },
			func() error { return l.changePower(ctx, l.main, resume, hcp.PowerRunning) },
		)
	})
}

func openConsole(typ hcp.ConsoleType) func(*lab, context.Context) error {
	return func(l *lab, ctx context.Context) error {
		opener, _ := drivers.As[drivers.ConsoleOpener](l.Driver)
		return l.running(ctx, l.main, func() error {
			console, err := opener.OpenConsole(ctx, l.main.id, l.main.ref, typ)
			if err != nil {
				return err
			}
			defer func() { _ = console.Close() }()
			if console.Type == hcp.ConsoleVNC { // Its server speaks first.
				_, err = console.Read(make([]byte, 1))
			}
			return err
		})
	}
}

func (l *lab) readBootLog(ctx context.Context) error {
	reader, _ := drivers.As[drivers.BootLogReader](l.Driver)
	return l.running(ctx, l.main, func() error {
		_, err := reader.BootLog(ctx, l.main.id, l.main.ref, 1024)
		return err
	})
}

// changeNICs adds a second NIC to the stopped VM, and removes it.
func (l *lab) changeNICs(ctx context.Context) error {
	m, nic := l.main, l.nic(l.main, 1)
	manager, _ := drivers.As[drivers.NICManager](l.Driver)
	if nic.On == "" && len(l.info.Networks) == 0 {
		return skipped("it needs --network")
	} else if nic.On == "" { // The VM does not run while it has this NIC.
		nic.On = l.info.Networks[0]
	}
	with := m.spec
	with.SetNICs(append(slices.Clone(m.spec.NICs), nic))
	add := func(tok drivers.Token) (drivers.Task, error) { return manager.AddNIC(ctx, tok, m.ref, nic, with) }
	remove := func(tok drivers.Token) (drivers.Task, error) { return manager.RemoveNIC(ctx, tok, m.ref, nic, m.spec) }
	expect := func(count int) error {
		macs, err := manager.NICs(ctx, m.id, m.ref)
		if err == nil && len(macs) != count {
			err = fmt.Errorf("the VM should have %d NICs, but has %v", count, macs)
		}
		return err
	}
	return inOrder(
		func() error { return l.until(ctx, m.id, drivers.NoteAlreadyThere, add) },
		func() error { return expect(2) },
		func() error { return l.until(ctx, m.id, drivers.NoteAlreadyAbsent, remove) },
		func() error { return expect(1) },
	)
}

// pinHost creates a VM on another host than the driver has chosen, if there is one.
func (l *lab) pinHost(ctx context.Context) error {
	host := cmp.Or(append(l.otherHosts(), l.main.ref.Host)...)
	return l.withSecond(ctx, func(spec *drivers.Spec) { spec.Host = host }, func(ctx context.Context) error {
		return l.expect(ctx, l.second, "on host "+host, func(o drivers.Observation) bool { return o.Ref.Host == host })
	})
}

func bootUEFI(secureBoot, tpm bool) func(*lab, context.Context) error {
	return func(l *lab, ctx context.Context) error {
		change := func(spec *drivers.Spec) { spec.Firmware, spec.SecureBoot, spec.TPM = hcp.FirmwareUEFI, secureBoot, tpm }
		return l.withSecond(ctx, change, func(ctx context.Context) error {
			if reader, canRead := drivers.As[drivers.DiskReader](l.Driver); canRead {
				h, err := reader.Hardware(ctx, l.second.id, l.second.ref)
				if err != nil {
					return err
				}
				if h.Firmware != hcp.FirmwareUEFI || secureBoot && !h.SecureBoot || tpm && !h.TPM {
					return fmt.Errorf("the VM has the firmware %s, Secure Boot (%t) and a TPM (%t)", h.Firmware, h.SecureBoot, h.TPM)
				}
			}
			return l.running(ctx, l.second, nothing)
		})
	}
}
