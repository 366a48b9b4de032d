package libvirt

import (
	"context"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"
)

const (
	liveXML golibvirt.DomainXMLFlags = 0
	// definedXML includes the VNC password, so that the result can be defined again.
	definedXML = golibvirt.DomainXMLInactive | golibvirt.DomainXMLSecure
)

func (p *place) definition(ctx context.Context, view golibvirt.DomainXMLFlags) (*libvirtxml.Domain, error) {
	dom := &libvirtxml.Domain{Devices: &libvirtxml.DomainDeviceList{}}
	raw, err := domainText(ctx, p, view)
	if err == nil {
		err = dom.Unmarshal(raw)
	}
	if err != nil {
		return nil, surelyNot(fail(err, opRead))
	}
	return dom, nil
}

// redefine replaces the persistent definition, for the changes that libvirt has no call for.
func (p *place) redefine(ctx context.Context, dom *libvirtxml.Domain) error {
	raw, err := dom.Marshal()
	if err != nil {
		return fail(err, opChange)
	}
	defer p.host.facts.drop(p.dom.UUID)
	return fail(run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		_, err := lv.DomainDefineXMLFlags(raw, 0)
		return err
	}), opChange)
}

// changeDevice attaches, detaches or updates a device. If where names both the running domain and its definition,
// libvirt changes both or neither.
func (p *place) changeDevice(ctx context.Context, device interface{ Marshal() (string, error) }, where golibvirt.DomainDeviceModifyFlags,
	change func(*golibvirt.Libvirt, golibvirt.Domain, string, uint32) error) error {
	raw, err := device.Marshal()
	if err != nil {
		return fail(err, opChange)
	}
	if err := p.mustBeUnlocked(ctx); err != nil {
		return err
	}
	defer p.host.facts.drop(p.dom.UUID)
	err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return change(lv, p.dom, raw, uint32(where)) })
	if e := classify(err, opChange); where&golibvirt.DomainDeviceModifyLive != 0 && libvirtCode(err) != 0 &&
		e.Reason != busy.Reason && e.Reason != noRoom.Reason && e.Reason != networkMissing.Reason {
		return notStopped().WithCause(err) // The bus is full, or does not support hot-plug.
	}
	return fail(err, opChange)
}
