package libvirt

import (
	"context"
	"encoding/xml"
	"fmt"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// bootNetwork counts the boots of a host, because libvirt reports neither an uptime nor a boot ID.
//
// libvirt keeps the live definition of a network under /run, where it survives a restart of the daemon
// but not of the host, and the persistent definition under /etc. HCP starts this network with the number
// of the current boot and then stores the next number in its persistent definition. The network has no
// autostart, so a read returns the next number exactly when the host has rebooted, and starting the
// network again does not change what a read returns. It has no bridge, address or interface.
const bootNetwork = "hcp-boot-counter"

const bootNetworkXML = `<network><name>` + bootNetwork + `</name>%s
<metadata><hcp:boot xmlns:hcp="` + bootNS + `" number="%d"/></metadata><forward mode="private"/></network>`

type bootCounter struct {
	UUID string `xml:"uuid"`
	Boot struct {
		Number int `xml:"number,attr"`
	} `xml:"metadata>boot"`
}

func readBootCounter(ctx context.Context, h *host, flags golibvirt.NetworkXMLFlags) (c bootCounter, err error) {
	raw, err := call(ctx, h, func(lv *golibvirt.Libvirt) (string, error) {
		network, err := lv.NetworkLookupByName(bootNetwork)
		if err != nil {
			return "", err
		}
		return lv.NetworkGetXMLDesc(network, uint32(flags))
	})
	if err != nil {
		return c, err
	}
	return c, xml.Unmarshal([]byte(raw), &c)
}

// readBootCounters returns the live counter, and whether the persistent one differs from it.
func readBootCounters(ctx context.Context, h *host) (current bootCounter, isArmed bool, err error) {
	if current, err = readBootCounter(ctx, h, 0); err != nil {
		return current, false, err
	}
	next, err := readBootCounter(ctx, h, golibvirt.NetworkXMLInactive)
	return current, next != current, err
}

// hostBoot returns the host's current boot, or the zero value if the host has no counter.
func hostBoot(ctx context.Context, h *host) (hcp.HostBoot, error) {
	c, err := readBootCounter(ctx, h, 0)
	switch {
	case isAnswer(err):
		return hcp.HostBoot{}, nil
	case err != nil || c.Boot.Number == 0:
		return hcp.HostBoot{}, err
	}
	return hcp.HostBoot{ID: fmt.Sprintf("%s/%d", c.UUID, c.Boot.Number)}, nil
}

// armBootCounter makes sure that the next reboot of the host is detected. A host that refuses the counter
// still runs VMs, so a failure is logged and fails no call.
func (d *Driver) armBootCounter(ctx context.Context, h *host) error {
	if _, isArmed, err := readBootCounters(ctx, h); err == nil && isArmed {
		return nil // Concurrent starts need not take turns.
	}
	release, err := d.turn(ctx, "boot counter "+h.name)
	if err == nil {
		defer release()
		err = advanceBootCounter(ctx, h)
	}
	faultlog.Warn(d.log, err, "failed to set up the boot counter; a reboot of the host may go undetected", "host", h.name)
	return err
}

// bootOfRunning is hostBoot for a host on which a VM runs. HCP may not have started that VM: it can be older than
// the counter, or libvirt started it after a reboot. The counter is therefore armed once for each boot that is seen.
func (d *Driver) bootOfRunning(ctx context.Context, h *host) (hcp.HostBoot, error) {
	boot, err := hostBoot(ctx, h)
	if armed := h.armedBoot.Load(); err != nil || armed != nil && *armed == boot {
		return boot, err
	}
	armErr := d.armBootCounter(ctx, h)
	if boot, err = hostBoot(ctx, h); err == nil && (armErr == nil || isCode(armErr, codeAccessDenied, codeOperationDenied)) {
		h.armedBoot.Store(&boot)
	}
	return boot, err
}

// advanceBootCounter can be interrupted and repeated at any point.
func advanceBootCounter(ctx context.Context, h *host) error {
	define := func(uuid string, number int) error {
		return run(ctx, h, func(lv *golibvirt.Libvirt) error {
			_, err := lv.NetworkDefineXML(fmt.Sprintf(bootNetworkXML, uuid, number))
			return err
		})
	}
	_, err := readBootCounter(ctx, h, 0)
	if isCode(err, codeNoNetwork) {
		if err = define("", 1); isCode(err, codeOperationFailed) {
			err = nil // Another process was first.
		}
	}
	if err != nil {
		return err
	}
	if _, err := ensureNetwork(ctx, h, bootNetwork); err != nil {
		return err
	}
	current, isArmed, err := readBootCounters(ctx, h)
	if err != nil || isArmed {
		return err
	}
	return define("<uuid>"+current.UUID+"</uuid>", current.Boot.Number+1)
}
