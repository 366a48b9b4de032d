package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	suspended  = hcp.Errorf(hcp.CodeConflict, "suspended", "the VM is suspended").WithHint("resume it first")
	notRunning = hcp.Errorf(hcp.CodeConflict, "not_running", "the VM is not running").WithHint("start it first")

	errGuestCrashed = hcp.Errorf(hcp.CodeConflict, "invalid_state", "the guest has crashed, and the hypervisor has halted it").
			WithHint("force the VM to stop, then start it")
	errPaused = hcp.Errorf(hcp.CodeConflict, "invalid_state", "the VM is paused, so the guest cannot shut down").
			WithHint("resume it first, or force the stop")
)

// machine is one of ours with its definition and its state, as they were a moment ago.
type machine struct {
	*place
	facts
	power         hcp.Power
	state, reason int32
}

// existing is begin for verbs that need a machine.
func (d *Driver) existing(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (*machine, context.Context, func(), error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return nil, nil, nil, err
	}
	if p == nil {
		end()
		return nil, nil, nil, hcp.NotFound("VM on the hypervisor")
	}
	m, err := d.look(ctx, p)
	if err != nil {
		end()
		return nil, nil, nil, surelyNot(fail(err, opRead))
	}
	return m, ctx, end, nil
}

func (d *Driver) look(ctx context.Context, p *place) (*machine, error) {
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return nil, err
	}
	state, reason, err := domainState(ctx, p)
	return &machine{place: p, facts: f, power: powerOf(state, reason), state: state, reason: reason}, err
}

// isOn reports whether QEMU has the machine's disks open.
func (m *machine) isOn() bool { return m.power != hcp.PowerStopped && m.power != hcp.PowerSuspended }

// mustRest refuses a machine whose memory waits in a file: it knows the disks and
// the sizes as they were.
func (m *machine) mustRest() error {
	if m.power == hcp.PowerSuspended || m.state == statePMSuspended {
		return suspended
	}
	return nil
}

// plugged are the disks that the running machine has, whatever its definition says.
func plugged(ctx context.Context, p *place) ([]block, error) {
	raw, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (string, error) { return lv.DomainGetXMLDesc(p.dom, 0) })
	if err != nil {
		return nil, err
	}
	f, err := parseFacts(raw)
	return f.blocks, err
}
