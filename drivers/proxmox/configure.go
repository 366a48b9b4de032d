package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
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
	seed, err := d.plan(ctx, m, spec)
	if err != nil {
		return none, false, surelyNot(err)
	}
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
		params := wanted(c, spec, seed, d.opts)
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

// wanted are the keys that differ from what was asked for.
func wanted(c config, spec drivers.Spec, seed seed, opts options) url.Values {
	params := withSizes(c, spec.VCPUs, spec.MemoryMiB)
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
	if spec.Firmware == hcp.FirmwareUEFI {
		if c.firmware() != hcp.FirmwareUEFI {
			params.Set("bios", "ovmf")
		}
		if boot, err := c.bootDisk(); err == nil && c["efidisk0"] == "" {
			params.Set("efidisk0", efiDisk(boot))
		}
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
			params.Set(key, nic(string(cmp.Or(c[key], c["net0"])), macIn(spec, i), n))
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

// efiDisk returns a new EFI disk beside the boot disk. File storage defaults to raw, and one raw
// disk prevents snapshots of the whole machine.
func efiDisk(boot disk) string {
	value := boot.storage() + ":1,efitype=4m"
	if path.Ext(boot.volume) == ".qcow2" {
		value += ",format=qcow2"
	}
	return value
}
