package proxmox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func cannotMigrate(why error) error {
	return hcp.Errorf(hcp.CodeConflict, drivers.ReasonCannotMigrate, "the VM cannot be migrated to that host").WithCause(why)
}

// precondition is the response of GET migrate. It lists the local disks without saying whether they can move.
type precondition struct {
	Running        word                  `json:"running"`
	LocalResources []string              `json:"local_resources"`
	Mapped         []string              `json:"mapped-resources"`
	LocalDisks     []localDisk           `json:"local_disks"`
	NotAllowed     map[string]objections `json:"not_allowed_nodes"`
}

// objections say why a VM cannot migrate to a node.
type objections struct {
	Storages []string    `json:"unavailable_storages"`
	Devices  []string    `json:"unavailable-resources"`
	HARules  []haBlocker `json:"blocking-ha-resources"`
}

// CheckMigration applies the rules that Proxmox would apply only in the migration task.
func (d *Driver) CheckMigration(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, host string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.own(ctx, vm, ref)
	if err != nil || m.node == host {
		return err
	}
	return d.checkMigration(ctx, m, host)
}

func (d *Driver) checkMigration(ctx context.Context, m *machine, host string) error {
	list, err := d.resources(ctx, "")
	if err != nil {
		return fail(err, opRead)
	}
	i := slices.IndexFunc(list, func(r resource) bool { return r.Type == "node" && r.Node == host })
	switch {
	case i < 0:
		return cannotMigrate(fmt.Errorf("the cluster has no node %q", host))
	case !d.opts.allows(host):
		return cannotMigrate(fmt.Errorf("the cluster option nodes excludes node %s", host))
	case list[i].isInMaintenance():
		return cannotMigrate(fmt.Errorf("node %s is in HA maintenance mode", host))
	case list[i].Status == "offline" || !d.answers(ctx, host):
		return cannotMigrate(fmt.Errorf("node %s is unreachable", host))
	case m.conf["vcpus"] != "" && int64(m.conf.maxVCPUs()) > list[i].MaxCPU.number():
		return cannotMigrate(fmt.Errorf("the VM can grow to %d vCPUs, which is more than node %s has", m.conf.maxVCPUs(), host))
	case m.conf["lock"] == "suspended":
		return cannotMigrate(errors.New("the VM is suspended to disk; resume or stop it first"))
	case m.conf.isLocked():
		return cannotMigrate(errors.New(m.lockedBy()))
	}
	var p precondition
	if err := d.api.get(ctx, m.path("migrate"), url.Values{"target": {host}}, &p); err != nil {
		return fail(err, opRead)
	}
	blockers, err := d.diskBlockers(ctx, m, host, list, p)
	if err != nil {
		return err
	}
	unfiltered, err := d.firewallBlockers(ctx, m, host, p.Running.isSet())
	if err != nil {
		return err
	}
	blockers = slices.Concat(blockers, p.blockers(host), unfiltered)
	for _, check := range []func(context.Context, *machine, string, []resource) ([]string, error){d.storageBlockers, d.volumeBlockers, d.bridgeBlockers} {
		more, err := check(ctx, m, host, list)
		if err != nil {
			return err
		}
		blockers = append(blockers, more...)
	}
	if s, isLocal := m.localSeed(list); isLocal && d.ssh == nil {
		blockers = append(blockers, fmt.Sprintf("the cloud-init ISO is on the local storage %s; to let HCP copy it, %s", storageOf(s.volume), enableSSH))
	}
	if len(blockers) > 0 {
		return cannotMigrate(errors.New(strings.Join(blockers, "; ")))
	}
	return nil
}

// blockers follows prepare in qemu-server's QemuMigrate.pm.
func (p precondition) blockers(host string) (found []string) {
	add := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	for _, device := range p.LocalResources {
		if !slices.Contains(p.Mapped, device) {
			add("the VM uses the local device %s", device)
		} else if p.Running.isSet() {
			add("the mapped device %s can migrate only while the VM is stopped", device)
		}
	}
	return append(found, p.NotAllowed[host].describe(host)...)
}

// describe names what the host lacks, and the HA rules that exclude it.
func (o objections) describe(host string) (found []string) {
	if missing := slices.Concat(o.Storages, o.Devices); len(missing) > 0 {
		found = append(found, fmt.Sprintf("node %s does not have %s", host, joinNames(missing)))
	}
	for _, rule := range o.HARules {
		found = append(found, fmt.Sprintf("an HA %s rule keeps the VM off node %s", rule.Cause, host))
	}
	return found
}

// storageBlockers names the storages of the VM that the target cannot activate.
func (d *Driver) storageBlockers(ctx context.Context, m *machine, host string, list []resource) (found []string, err error) {
	needed := map[string]bool{}
	for key, value := range m.conf {
		isDrive := diskKey.MatchString(key) || unusedKey.MatchString(key) || isFirmwareState(key)
		if volume := volumeOf(parseProperties(string(value))); isDrive && strings.Contains(volume, ":") {
			needed[storageOf(volume)] = true
		}
	}
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	for _, storage := range slices.Sorted(maps.Keys(needed)) {
		if _, isThere := storageOn(list, storage, host); !isThere {
			continue // The precondition reports it.
		}
		if _, err := d.content(ctx, host, storage, dataVolumes()); drivers.IsLocal(err) {
			found = append(found, fmt.Sprintf("storage %s is offline on node %s", storage, host))
		} else if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// volumeBlockers names the data volumes, attached or not, that the target cannot reach. Proxmox
// copies only the disks that the VM owns, and would leave a detached volume behind without a word.
func (d *Driver) volumeBlockers(ctx context.Context, m *machine, host string, list []resource) (found []string, err error) {
	boot, _ := m.conf.bootDisk()
	for _, r := range list {
		if r.Type != "storage" || r.Node != m.node || !(store{Content: r.Content}).holds("images") {
			continue
		}
		if there, _ := storageOn(list, r.Storage, host); there.Shared.isSet() {
			continue
		}
		brief, cancel := d.briefly(ctx)
		volumes, err := d.volumesIn(brief, location{r.Storage, m.node}, m.node, m.conf.marker())
		isNeeded := r.Storage == boot.storage() || // Volumes are created beside the boot disk.
			slices.ContainsFunc(m.conf.disks(), func(one disk) bool { return isDataVolume(one.volume) && one.storage() == r.Storage })
		if cancel(); err != nil && (isNeeded || !drivers.IsLocal(err)) {
			return nil, err
		}
		for _, v := range withoutLent(ctx, volumes) {
			found = append(found, fmt.Sprintf("the data volume %s (%s) is on storage that node %s does not share (%s)",
				v.name, v.volume, host, migrateVolumeRemedy))
		}
	}
	return found, nil
}

// bridgeBlockers names the VM's bridges that the account sees on its node and not on the target.
func (d *Driver) bridgeBlockers(ctx context.Context, m *machine, host string, _ []resource) (found []string, err error) {
	here, errHere := d.bridges(ctx, m.node)
	there, errThere := d.bridges(ctx, host)
	for _, key := range slices.Sorted(maps.Keys(m.conf)) {
		bridge := parseProperties(string(m.conf[key])).get("bridge")
		if nicKey.MatchString(key) && slices.Contains(here, bridge) && !slices.Contains(there, bridge) {
			found = append(found, fmt.Sprintf("node %s does not have the bridge %s", host, bridge))
		}
	}
	return found, fail(cmp.Or(errHere, errThere), opRead)
}

func (d *Driver) bridges(ctx context.Context, node string) (names []string, err error) {
	var list []struct {
		Name string `json:"iface"`
	}
	err = d.api.get(ctx, apiPath("nodes", node, "network"), url.Values{"type": {"any_bridge"}}, &list)
	for _, one := range list {
		names = append(names, one.Name)
	}
	return names, err
}
