package proxmox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Configure brings a copy into the shape that was asked for, one thing at a call:
// the seed's disc, then all keys in one write, then the size of the disk. It
// compares before it writes, so that once more is nothing.
func (d *Driver) Configure(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec) (drivers.Task, bool, error) {
	none := drivers.Task{}
	if err := checkSpec(spec); err != nil {
		return none, false, err
	}
	m, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return none, false, err
	}
	defer end()
	switch {
	case m == nil:
		return none, false, hcp.NotFound("VM on the hypervisor")
	case m.conf.isLocked():
		return none, false, busy
	}
	seed, err := d.plan(ctx, m, spec)
	if err != nil {
		return none, false, surelyNot(err)
	}
	err = d.edit(ctx, m, func(c config) (url.Values, error) {
		if err := m.mustBe(tok.VM); err != nil {
			return nil, err
		}
		params := wanted(c, spec, seed, d.opts.bridge)
		if len(params) > 0 && seed.isMissing {
			seed.isMissing = false
			return params, d.putSeed(ctx, m, seed)
		}
		return params, nil
	})
	if err != nil {
		return none, false, err
	}
	boot, err := m.conf.diskToGrow()
	if spec.DiskGiB == 0 || err != nil || boot.bytes >= int64(spec.DiskGiB)<<30 {
		return drivers.Finished(""), false, nil
	}
	// Absolute: the same request twice is one size.
	params := url.Values{"disk": {boot.key}, "size": {strconv.Itoa(spec.DiskGiB) + "G"}}
	task, err := d.task(ctx, http.MethodPut, m.path("resize"), params, opTaskConfigure)
	return task, err == nil, err
}

// wanted are the keys that differ from what was asked for.
func wanted(c config, spec drivers.Spec, seed seed, bridge string) url.Values {
	params := url.Values{}
	var gone []string
	if c.marker() != taggedAs(c.tags()) || markerIn(string(c["description"])) != spec.VM || slices.ContainsFunc(c.tags(), isImageTag) {
		description, tags := withMarker(c, spec)
		params.Set("description", description)
		params.Set("tags", strings.Join(slices.DeleteFunc(splitTags(tags), isImageTag), ";")) // the template's, not the copy's
	}
	if c.needsDiskRecord() {
		description, _ := withMarker(c, spec)
		ids, drives := c.assignSerials(spec.VM)
		maps.Copy(params, drives)
		params.Set("description", withDiskRecord(description, spec.VM, ids))
	}
	maps.Copy(params, withSizes(c, spec.VCPUs, spec.MemoryMiB))
	if keys := params.Get("delete"); keys != "" {
		gone = strings.Split(keys, ",")
	}
	if spec.Firmware == hcp.FirmwareUEFI && c.firmware() != hcp.FirmwareUEFI { // imported images are made without
		params.Set("bios", "ovmf")
		if boot, err := c.bootDisk(); err == nil && c["efidisk0"] == "" {
			params.Set("efidisk0", boot.storage()+":1,efitype=4m")
		}
	}
	if c["agent"] == "" {
		params.Set("agent", "1")
	}
	networks := spec.Networks
	if len(networks) == 0 {
		networks = []string{bridge}
	}
	for i, n := range networks {
		if key := fmt.Sprintf("net%d", i); !isNIC(string(c[key]), macIn(spec, i), n) {
			params.Set(key, nic(macIn(spec, i), n))
		}
	}
	for key := range c {
		if n, err := strconv.Atoi(strings.TrimPrefix(key, "net")); nicKey.MatchString(key) && err == nil && n >= len(networks) {
			gone = append(gone, key)
		}
	}
	maps.Copy(params, seed.wanted(c, spec))
	if len(gone) > 0 {
		slices.Sort(gone)
		params.Set("delete", strings.Join(gone, ","))
	}
	return params
}

// macFor is the steady address of a VM's n-th network card, locally administered.
func macFor(vm hcp.VMID, n int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", vm, n))
	return fmt.Sprintf("02:%02X:%02X:%02X:%02X:%02X", sum[0], sum[1], sum[2], sum[3], sum[4])
}

// macIn is the address of the spec's n-th card.
func macIn(s drivers.Spec, n int) string {
	if n < len(s.NICs) && s.NICs[n].MAC != "" {
		return strings.ToUpper(s.NICs[n].MAC)
	}
	return macFor(s.VM, n)
}

func nic(mac, network string) string {
	bridge, tag, _ := strings.Cut(network, ":")
	s := fmt.Sprintf("virtio=%s,bridge=%s", mac, bridge)
	if tag != "" {
		s += ",tag=" + tag
	}
	return s
}

// isNIC reports whether a card is on the network with that address; what else an
// operator set on it stays.
func isNIC(have, mac, network string) bool {
	p := parseProperties(have)
	bridge, tag, _ := strings.Cut(network, ":")
	return strings.EqualFold(p.get("virtio"), mac) && p.get("bridge") == bridge && p.get("tag") == tag
}
