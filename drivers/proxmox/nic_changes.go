package proxmox

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// maxNICs is the number of netN keys.
const maxNICs = 32

func nicSlot(n int) string { return fmt.Sprintf("net%d", n) }

// nics returns the numbers and the MAC addresses of the NICs, in their order.
func (c config) nics() (slots []int, macs []string) {
	for n := range maxNICs {
		if _, mac := nicModel(parseProperties(string(c[nicSlot(n)]))); mac != "" {
			slots, macs = append(slots, n), append(macs, strings.ToLower(mac))
		}
	}
	return slots, macs
}

func (c config) findNIC(mac string) (slot int, ok bool) {
	slots, macs := c.nics()
	if i := slices.Index(macs, strings.ToLower(mac)); i >= 0 {
		return slots[i], true
	}
	return 0, false
}

// NICs lists the NICs that the VM has now, without pending changes.
func (d *Driver) NICs(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]string, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.own(ctx, vm, ref)
	if err != nil {
		return nil, err
	}
	_, macs := m.conf.nics()
	return macs, nil
}

// AddNIC adds a NIC after the last one, with the model and the settings of the first.
func (d *Driver) AddNIC(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, added hcp.NIC, spec drivers.Spec) (drivers.Task, error) {
	return d.changeNIC(ctx, tok, ref, added, spec, drivers.NoteAlreadyThere, func(ctx context.Context, m *machine, next config) (bool, error) {
		has := func(c config) bool { _, ok := c.findNIC(added.MAC); return ok }
		if has(m.conf) {
			return false, nil
		}
		if err := d.requireBridge(ctx, m.node, added.On); err != nil {
			return false, err
		}
		return true, d.editLive(ctx, m, has, func(c config) (url.Values, error) {
			slots, _ := c.nics()
			pending, _ := next.nics()
			slot := slices.Max(slices.Concat(slots, pending, []int{-1})) + 1
			if slot >= maxNICs {
				return nil, hcp.Errorf(hcp.CodeConflict, "too_many_nics", "the VM has no free slot for another NIC").WithHint("remove its last NIC first")
			}
			like := defaultNIC(spec.OS == hcp.OSWindows && c.hardware().Bus == drivers.BusEmulated)
			if len(slots) > 0 {
				like = c[nicSlot(slots[0])]
			}
			d.firewalls.forget(m.id)
			value := nic(string(like), strings.ToUpper(added.MAC), d.opts.network(added.On), added.MTU)
			return url.Values{nicSlot(slot): {secured(spec, value)}}, m.mustBe(tok.VM)
		})
	})
}

// RemoveNIC removes a NIC. The others keep their slots, and thus their names in the guest.
func (d *Driver) RemoveNIC(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, removed hcp.NIC, spec drivers.Spec) (drivers.Task, error) {
	return d.changeNIC(ctx, tok, ref, removed, spec, drivers.NoteAlreadyAbsent, func(ctx context.Context, m *machine, _ config) (bool, error) {
		lacks := func(c config) bool { _, ok := c.findNIC(removed.MAC); return !ok }
		if lacks(m.conf) {
			return false, nil
		}
		return true, d.editLive(ctx, m, lacks, func(c config) (url.Values, error) {
			slot, ok := c.findNIC(removed.MAC)
			if !ok {
				return nil, nil
			}
			return url.Values{"delete": {nicSlot(slot)}}, m.mustBe(tok.VM)
		})
	})
}

// changeNIC calls change with the configuration of the next boot. It updates the seed only in a
// later call, when the NIC is as requested, so that a refused change leaves nothing behind.
func (d *Driver) changeNIC(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, one hcp.NIC, spec drivers.Spec, doneNote string,
	change func(context.Context, *machine, config) (isChanged bool, err error)) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	next, err := d.withPending(ctx, m)
	if err != nil {
		return drivers.Task{}, err
	}
	d.agents.drop(m.id)
	slot, isPresent := m.conf.findNIC(one.MAC)
	nextSlot, isNext := next.findNIC(one.MAC)
	if isPresent != isNext { // An earlier call was interrupted before it reverted its pending change.
		revert := url.Values{"revert": {nicSlot(max(slot, nextSlot))}}
		return drivers.Finished(""), d.update(ctx, m, tok.VM, func(config) url.Values { return revert })
	}
	if isChanged, err := change(ctx, m, next); isChanged || err != nil {
		return drivers.Finished(""), err
	}
	if err := d.updateSeed(ctx, m, spec, one); err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(doneNote), nil
}

// requireBridge fails if the node lacks the network's bridge. Proxmox would notice only at the VM's next start.
func (d *Driver) requireBridge(ctx context.Context, node, network string) error {
	if err := drivers.RefuseOVN(network); err != nil {
		return err
	}
	network = d.opts.network(network)
	bridges, err := d.bridges(ctx, node)
	if bridge, _, _ := strings.Cut(network, ":"); err == nil && (!bridgeName.MatchString(network) || !slices.Contains(bridges, bridge)) {
		return lacking.WithCause(fmt.Errorf("node %s has no bridge for the network %q that is visible to the account", node, network))
	}
	return surelyNot(err)
}

// updateSeed makes the VM's seed describe the NICs of spec. An adopted VM may have no seed of its own.
func (d *Driver) updateSeed(ctx context.Context, m *machine, spec drivers.Spec, changed hcp.NIC) error {
	if err := d.reinsertSeed(ctx, m, spec.VM); err != nil {
		return err
	}
	for key, value := range m.conf {
		switch volume := volumeOf(parseProperties(string(value))); {
		case !diskKey.MatchString(key):
		case seedOwner(volume) == spec.VM:
			return d.replaceSeed(ctx, m, spec, key, volume)
		case isCloudInitDrive(volume):
			return d.update(ctx, m, spec.VM, func(c config) url.Values { return c.withIPConfig(spec.NICs, changed) })
		}
	}
	return nil
}

// replaceSeed inserts a new seed. The old ones stay until the VM is deleted if a snapshot may refer to them.
func (d *Driver) replaceSeed(ctx context.Context, m *machine, spec drivers.Spec, key, old string) error {
	s, err := newSeed(storageOf(old), seedSuffix(old), spec)
	if err != nil || s.volume == old {
		return err
	}
	if err := d.putSeed(ctx, m, s); err != nil {
		return err
	}
	if err := d.update(ctx, m, spec.VM, func(config) url.Values { return url.Values{key: {s.volume + ",media=cdrom"}} }); err != nil {
		return err
	}
	snapshots, err := d.snapshots(ctx, m)
	if err != nil || len(snapshots) > 1 || m.conf.refersTo(old) { // The list always has the entry "current".
		return err
	}
	return d.removeFile(ctx, m.node, old)
}

// withIPConfig returns the keys that differ from the NICs, for a cloud-init drive that Proxmox generates.
func (c config) withIPConfig(nics []hcp.NIC, changed hcp.NIC) url.Values {
	want := map[string]string{}
	var servers []string
	for i, n := range nics {
		slot, ok := c.findNIC(n.MAC)
		switch key := fmt.Sprintf("ipconfig%d", slot); {
		case !ok:
		case n.Address != "":
			want[key], servers = ipconfig(nics, i), append(servers, n.DNS...)
		case strings.EqualFold(n.MAC, changed.MAC):
			want[key] = "ip=dhcp"
		}
	}
	if len(changed.DNS) > 0 {
		want["nameserver"] = strings.Join(servers, " ")
	}
	for n := range maxNICs {
		if c[nicSlot(n)] == "" {
			want[fmt.Sprintf("ipconfig%d", n)] = ""
		}
	}
	return c.changesTo(want)
}

// changesTo returns the change that gives keys these values. An empty value deletes the key.
func (c config) changesTo(want map[string]string) url.Values {
	params := url.Values{}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		switch want[key] {
		case string(c[key]):
		case "":
			deleteKeys(params, key)
		default:
			params.Set(key, want[key])
		}
	}
	return params
}
