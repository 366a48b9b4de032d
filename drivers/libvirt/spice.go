package libvirt

import (
	"context"
	"net"

	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

var noSPICE = hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the VM has no SPICE console: it was created outside HCP or before its cluster supported SPICE").
	WithHint("use --type vnc, or ask the operator to add SPICE while the VM is stopped")

// spiceScreen is a server on a socket that only the host's root and QEMU reach, so that it
// needs no password; viewers come through HCP.
var spiceScreen = libvirtxml.DomainGraphic{Spice: &libvirtxml.DomainGraphicSpice{
	Listeners: []libvirtxml.DomainGraphicListener{{Socket: &libvirtxml.DomainGraphicListenerSocket{}}}}}

// spiceAgent is the guest's way to share the clipboard with its viewer and to follow the
// size of the window.
var spiceAgent = libvirtxml.DomainChannel{
	Source: &libvirtxml.DomainChardevSource{SpiceVMC: &libvirtxml.DomainChardevSourceSpiceVMC{}},
	Target: &libvirtxml.DomainChannelTarget{VirtIO: &libvirtxml.DomainChannelTargetVirtIO{Name: "com.redhat.spice.0"}},
}

// openSPICE makes one connection to a machine's SPICE server. A viewer needs several.
func (d *Driver) openSPICE(opening, _ context.Context, p *place) (net.Conn, string, error) {
	if p.host.ep.isTLS {
		return nil, "", noScreenOverTLS
	}
	index, screen, err := screenOf(opening, p, func(g libvirtxml.DomainGraphic) bool { return g.Spice != nil })
	switch {
	case err != nil:
		return nil, "", err
	case index < 0:
		return nil, "", noSPICE
	case p.host.ep.forward == nil:
		conn, err := handedScreen(opening, p, index)
		return conn, "", err
	}
	for _, l := range screen.Spice.Listeners {
		if l.Socket != nil && l.Socket.Socket != "" {
			conn, err := p.host.ep.forward(opening, "unix", l.Socket.Socket)
			if err != nil {
				return nil, "", &errLink{err: err}
			}
			return conn, "", nil
		}
	}
	return nil, "", noSPICE // one that was adopted may want a password on a port
}
