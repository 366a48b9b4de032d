package proxmox

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// nodeWarnings names the offline storages that HCP may use, and the nodes without KVM.
func (d *Driver) nodeWarnings(found survey) (warnings []string) {
	offline := map[string][]string{}
	for i, l := range found.looks {
		node := found.nodes[i].Node
		for _, s := range l.stores {
			if s.isOffline() && (s.holds("images") || s.holds("import") || s.Name == d.opts.seedStorage) {
				offline[s.Name] = append(offline[s.Name], node)
			}
		}
		if l.areStoresStale {
			warnings = append(warnings, fmt.Sprintf("node %s does not report the status of its storages; one of them may be hung", node))
		}
		if l.accelerator == hcp.AcceleratorEmulation {
			warnings = append(warnings, fmt.Sprintf("node %s has no hardware virtualization, so it starts only VMs with kvm=0", node))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(offline)) {
		warnings = append(warnings, fmt.Sprintf("storage %s is offline on %s", name, joinNames(offline[name])))
	}
	return warnings
}

// volumeWarnings names the replicated and the HA-managed VMs that have a data volume on local
// storage. Proxmox replicates and migrates only the local disks that a VM owns.
func (d *Driver) volumeWarnings(ctx context.Context, found survey) (warnings []string) {
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	replicas, _ := d.replicationTargets(ctx, found.resources)
	atRisk := map[string][]resource{} // by node
	for _, r := range found.resources {
		if r.Type == "qemu" && (r.HAState != "" || replicas[r.VMID] != nil) && taggedAs(splitTags(r.Tags)) != "" && found.isUp(r.Node) {
			atRisk[r.Node] = append(atRisk[r.Node], r)
		}
	}
	storages := slices.DeleteFunc(slices.Clone(found.resources), func(r resource) bool {
		return r.Type != "storage" || r.Shared.isSet() || r.Status != "available" || len(atRisk[r.Node]) == 0 || !(store{Content: r.Content}).holds("images")
	})
	contents := make([][]storageEntry, len(storages))
	side(len(storages), func(i int) { // nodeWarnings reports a storage that cannot be read.
		contents[i], _ = d.content(ctx, storages[i].Node, storages[i].Storage, dataVolumes())
	})
	for i, s := range storages {
		for _, r := range atRisk[s.Node] {
			vm := taggedAs(splitTags(r.Tags))
			borrowed, _ := d.facts.borrowedBy(string(r.VMID), d.now())
			isUsed := func(e storageEntry) bool {
				return volumeName(e.Volume, vm) != "" || slices.Contains(borrowed, e.Volume)
			}
			if !slices.ContainsFunc(contents[i], isUsed) {
				continue
			}
			effect := "the HA manager cannot migrate or recover it"
			if replicas[r.VMID] != nil {
				effect = "replication skips the volume and a failover loses it"
			}
			warnings = append(warnings, fmt.Sprintf("VM %s has a data volume on the local storage %s, so %s", r.VMID, s.Storage, effect))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// isoWarnings names the HA-managed VMs with an imported ISO on local storage, which is the default for those.
func (d *Driver) isoWarnings(ctx context.Context, found survey) (warnings []string) {
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	var atRisk []resource
	hasISOs := map[string]bool{} // by node; a node without any saves a request for each of its VMs
	for _, r := range found.resources {
		if r.Type != "qemu" || r.HAState == "" || taggedAs(splitTags(r.Tags)) == "" || !found.isUp(r.Node) {
			continue
		}
		if _, isKnown := hasISOs[r.Node]; !isKnown {
			hasISOs[r.Node] = d.hasLocalISOs(ctx, found.resources, r.Node)
		}
		if hasISOs[r.Node] {
			atRisk = append(atRisk, r)
		}
	}
	machines := make([]*machine, len(atRisk))
	side(len(atRisk), func(i int) { // A VM that has just left its node is read by the next probe.
		machines[i], _ = d.readConfig(ctx, atRisk[i].Node, string(atRisk[i].VMID))
	})
	for _, m := range machines {
		if m == nil {
			continue
		}
		iso := volumeOf(parseProperties(string(m.conf[m.conf.isoDrive()])))
		if storage, _ := storageOn(found.resources, storageOf(iso), m.node); isISO(iso) && !storage.Shared.isSet() {
			warnings = append(warnings, fmt.Sprintf("VM %s has an ISO image on the local storage %s, "+
				"so the HA manager cannot migrate it; eject the image", m.id, storageOf(iso)))
		}
	}
	slices.Sort(warnings)
	return warnings
}

func (d *Driver) hasLocalISOs(ctx context.Context, list []resource, node string) bool {
	if storage, _ := storageOn(list, d.opts.isoStorage, node); storage.Status != "available" || storage.Shared.isSet() {
		return false
	}
	files, _ := d.content(ctx, node, d.opts.isoStorage, url.Values{"content": {"iso"}}) // nodeWarnings reports a storage that is offline.
	return slices.ContainsFunc(files, func(e storageEntry) bool { return isISO(e.Volume) })
}

// replicationTargets returns the nodes that each VMID is replicated to. Only ZFS supports replication.
func (d *Driver) replicationTargets(ctx context.Context, list []resource) (map[word][]string, error) {
	if !slices.ContainsFunc(list, func(r resource) bool { return r.Plugin == "zfspool" }) {
		return nil, nil
	}
	var jobs []struct {
		Guest  word   `json:"guest"`
		Target string `json:"target"`
	}
	err := d.api.get(ctx, apiPath("cluster", "replication"), nil, &jobs)
	targets := map[word][]string{}
	for _, job := range jobs {
		targets[job.Guest] = append(targets[job.Guest], job.Target)
	}
	return targets, fail(err, opRead)
}
