package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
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
		return none, false, m.busy()
	}
	if err := d.dropTemplateState(ctx, m, spec); err != nil {
		return none, false, err
	}
	devices, err := d.deviceKeys(ctx, m, spec)
	if err != nil {
		return none, false, err
	}
	// Windows 11 supports neither CPU nor memory hotplug.
	sizes, err := d.sizeChanges(ctx, spec.VCPUs, spec.MemoryMiB, d.opts.hotplug && spec.OS != hcp.OSWindows && !m.conf.isWindows())
	if err != nil {
		return none, false, err
	}
	seed, err := d.plan(ctx, m, spec)
	if err != nil {
		return none, false, surelyNot(err)
	}
	seed.needsSCSI = m.conf.needsSCSISeed(spec)
	mayDropStartup := false
	if m.conf["startup"] != "" { // Proxmox reserves this key for accounts that may change the cluster.
		r, err := d.rights(ctx)
		if err != nil {
			return none, false, surelyNot(err)
		}
		mayDropStartup = r.may("/", "Sys.Modify")
	}
	err = d.edit(ctx, m, func(c config) (url.Values, error) {
		if err := m.mustBe(tok.VM); err != nil {
			return nil, err
		}
		params := wanted(c, spec, seed, d.opts, sizes(c))
		for _, key := range []string{"efidisk0", "tpmstate0"} {
			if c[key] != "" { // A concurrent call has created it.
				delete(devices, key)
			}
		}
		maps.Copy(params, c.changesTo(devices))
		if mayDropStartup && c["startup"] != "" {
			deleteKeys(params, "startup")
		}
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

// deviceKeys returns the settings for the firmware, the TPM and the GPUs.
func (d *Driver) deviceKeys(ctx context.Context, m *machine, spec drivers.Spec) (map[string]string, error) {
	keys, err := d.firmwareKeys(ctx, m, spec)
	if err != nil {
		return nil, err
	}
	gpus, err := d.gpuKeys(ctx, m.node, spec.GPUs, strings.Contains(cmp.Or(keys["machine"], string(m.conf["machine"])), "q35"))
	for key := range m.conf {
		if len(gpus) > 0 && strings.HasPrefix(key, "hostpci") { // The template's devices may be another VM's GPUs.
			keys[key] = ""
		}
	}
	maps.Copy(keys, gpus)
	return keys, err
}

// wanted adds the keys that differ from what was asked for to params.
func wanted(c config, spec drivers.Spec, seed seed, opts options, params url.Values) url.Values {
	isImported := slices.ContainsFunc(c.tags(), isImageTag) // until this write removes the tag
	if !c.hasMarkerOf(spec) || markerIn(string(c["description"])) != spec.VM || isImported {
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
	// An imported template is only a disk. Its clones get their hardware here, whenever it was imported.
	if isImported && c["cpu"] == "" {
		params.Set("cpu", opts.cpuType)
	}
	if isImported && spec.OS == hcp.OSWindows && c["ostype"] == "l26" {
		params.Set("ostype", osType(spec.OS))
	}
	if c["agent"] == "" {
		params.Set("agent", "1")
	}
	networks := spec.Networks
	if len(networks) == 0 {
		networks = []string{opts.bridge}
	}
	for i, n := range networks {
		if key := fmt.Sprintf("net%d", i); !isNIC(string(c[key]), macIn(spec, i), n) {
			like := cmp.Or(c[key], c["net0"], defaultNIC(hasEmulatedDevices(spec)))
			params.Set(key, secured(spec, nic(string(like), macIn(spec, i), n, mtuIn(spec, i))))
		}
	}
	maps.Copy(params, seed.wanted(c, spec))
	for key := range c {
		if isLeftFromTemplate(key, len(networks), seed.volume == "", len(spec.SSHKeys) > 0) {
			deleteKeys(params, key)
		}
	}
	// Vendor data is the operator's setup for every VM. The other snippets would replace what HCP sets.
	if custom := string(c["cicustom"]); custom != "" {
		if vendor := parseProperties(custom).get("vendor"); vendor == "" || seed.volume != "" {
			deleteKeys(params, "cicustom")
		} else if custom != "vendor="+vendor {
			params.Set("cicustom", "vendor="+vendor)
		}
	}
	return params
}

var perNICKey = regexp.MustCompile(`^(net|ipconfig)(\d+)$`)

// isLeftFromTemplate reports whether a key of a new machine must be deleted. usesCloudInitDrive
// means that Proxmox generates the seed, from keys that HCP overwrites.
func isLeftFromTemplate(key string, nics int, usesCloudInitDrive, hasSSHKeys bool) bool {
	if m := perNICKey.FindStringSubmatch(key); m != nil {
		return int(word(m[2]).number()) >= nics || m[1] == "ipconfig" && !usesCloudInitDrive
	}
	if key == "sshkeys" {
		return !usesCloudInitDrive || !hasSSHKeys
	}
	return slices.Contains([]string{"cipassword", "ciuser", "protection", "onboot"}, key)
}

// deleteKeys adds keys to those that a configuration change deletes.
func deleteKeys(params url.Values, keys ...string) {
	keys = append(strings.FieldsFunc(params.Get("delete"), func(r rune) bool { return r == ',' }), keys...)
	slices.Sort(keys)
	params.Set("delete", strings.Join(keys, ","))
}
