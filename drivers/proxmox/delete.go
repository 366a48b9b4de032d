package proxmox

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Delete takes the seed's disc away and then destroys the machine with its own disks.
// In this order a cut call leaves a machine, which is found and deleted again, and
// never only a disc that nobody remembers.
func (d *Driver) Delete(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	m, ctx, end, err := d.reach(ctx, string(tok.VM), ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		d.dropLost(ctx, tok.VM)
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	if err := m.mustBe(tok.VM); err != nil {
		if hcp.IsCode(err, hcp.CodeConflict) { // the id was given to somebody else; what ours left is still ours
			d.dropLost(ctx, tok.VM)
		}
		return drivers.Task{}, err
	}
	s, err := d.state(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if p := s.power(); p != hcp.PowerStopped {
		return drivers.Task{}, notStopped
	}
	if t, is := d.underWay(ctx, m, opTaskDelete, "qmdestroy"); is {
		return t, nil
	}
	if err := d.dropExports(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	if m.conf.isLocked() {
		return drivers.Task{}, m.busy()
	}
	if m.conf["protection"].isSet() {
		return drivers.Task{}, meaning("protection mode enabled")
	}
	if err := d.requireDiskStorages(ctx, m); err != nil {
		return drivers.Task{}, err
	}
	if err := d.abandonClone(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	if err := d.abandonDriveMove(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	if _, isImporting := m.conf.note(noteReplaced); isImporting || isRetired(m.conf.tags()) {
		if err := d.cleanUpImport(ctx, m, tok.VM); err != nil {
			return drivers.Task{}, err
		}
	}
	if err := d.dropVolumeSnapshots(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	if err := d.keepForeignDisks(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	if err := d.dropSeeds(ctx, m, tok.VM); err != nil {
		return drivers.Task{}, err
	}
	d.agents.drop(m.id)
	var upid string
	// purge: backup jobs, replication and high availability must not wait for the machine.
	err = d.api.change(ctx, http.MethodDelete, m.path(), url.Values{"purge": {"1"}}, &upid)
	if err == nil {
		return promised(upid, opTaskDelete), nil
	}
	e := classify(err, opChange)
	if e.Code != hcp.CodeNotFound && e.Code != hcp.CodeInternal {
		return drivers.Task{}, e
	}
	// Somebody may have been faster: what counts is whether it is there.
	again, err := d.locate(ctx, m.ref())
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(err)
	case again != nil && e.Code == hcp.CodeNotFound:
		return drivers.Task{}, busy.WithCause(e) // on its way to another node
	case again != nil:
		return drivers.Task{}, e
	}
	return drivers.Finished(drivers.NoteAlreadyAbsent), nil
}

// dropSeeds takes our disc out of the machine's drive, then removes the file, and any
// that an earlier, cut delete left, or a move to another node. A machine that was
// adopted from another VM carries that one's disc: it goes, too, unless that VM has a
// machine, which may need it.
func (d *Driver) dropSeeds(ctx context.Context, m *machine, vm hcp.VMID) error {
	var left []string
	if d.opts.seedStorage != noSeedStorage {
		var err error
		if left, err = d.seedsOf(ctx, m.node, vm); err != nil {
			return surelyNot(err)
		}
		d.dropElsewhere(ctx, m.node, vm)
	}
	for _, volume := range seedDrives(m.conf) {
		if owner := seedOwner(volume); owner == vm || d.isGone(ctx, owner) {
			left = append(left, volume)
		}
	}
	left, err := withoutTwinSeeds(ctx, left)
	if err != nil {
		return err
	}
	err = d.edit(ctx, m, func(c config) (url.Values, error) {
		keys := slices.Sorted(maps.Keys(seedDrives(c)))
		if err := m.mustBe(vm); err != nil || len(keys) == 0 {
			return nil, err
		}
		return url.Values{"delete": {strings.Join(keys, ",")}}, nil
	})
	if err != nil {
		return err
	}
	return d.removeAll(ctx, m.node, left)
}

// mayBeTwinSeed reports whether a copy of the VM on another cluster may use the same file. Any storage but the nodes' own
// may be mounted there, whether or not it is declared shared.
func mayBeTwinSeed(ctx context.Context, seed string) bool {
	own, _ := drivers.CopyOf(ctx)
	return own.HasTwin && storageOf(seed) != "local"
}

// withoutTwinSeeds reports the seeds that must be kept, and returns the others.
func withoutTwinSeeds(ctx context.Context, seeds []string) (others []string, _ error) {
	var kept []string
	for _, seed := range slices.Compact(slices.Sorted(slices.Values(seeds))) {
		if mayBeTwinSeed(ctx, seed) {
			kept = append(kept, seed)
		} else {
			others = append(others, seed)
		}
	}
	return others, drivers.ReportKeptDisks(ctx, kept)
}

func (d *Driver) removeAll(ctx context.Context, node string, volumes []string) error {
	slices.Sort(volumes)
	for _, volume := range slices.Compact(volumes) {
		if err := d.removeVolume(ctx, node, volume); err != nil && (drivers.IsLocal(err) || !strings.Contains(err.Error(), "does not exist")) {
			return err
		}
	}
	return nil
}

// isGone reports whether surely no machine carries the marker of a VM.
func (d *Driver) isGone(ctx context.Context, vm hcp.VMID) bool {
	refs, err := d.Find(ctx, vm)
	return err == nil && len(refs) == 0
}

// dropLost removes the discs of a machine that somebody else removed: they hold the
// tenant's data. One that is found under another id still needs them.
func (d *Driver) dropLost(ctx context.Context, vm hcp.VMID) {
	if d.opts.seedStorage == noSeedStorage {
		return
	}
	if refs, _ := d.Find(ctx, vm); len(refs) == 0 {
		d.dropElsewhere(ctx, "", vm)
	}
}

// dropElsewhere removes a VM's discs from all nodes but one. A machine that moved left
// them behind where the storage is not shared. A node can be away for weeks: the delete
// does not wait for it.
func (d *Driver) dropElsewhere(ctx context.Context, but string, vm hcp.VMID) {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		d.log.WarnContext(ctx, "cloud-init ISOs of a deleted VM may be left over", "vm", string(vm), "error", err)
		return
	}
	var nodes []string
	for _, r := range list {
		if r.Storage != d.opts.seedStorage || r.Node == but {
			continue
		}
		if r.Shared.isSet() && (but != "" || len(nodes) > 0 || d.api.silence.isOn(r.Node)) {
			continue // one look shows what all have
		}
		nodes = append(nodes, r.Node)
	}
	side(len(nodes), func(i int) {
		seeds, err := d.seedsOf(ctx, nodes[i], vm)
		if err == nil {
			err = d.removeAll(ctx, nodes[i], slices.DeleteFunc(seeds, func(seed string) bool { return mayBeTwinSeed(ctx, seed) }))
		}
		if err != nil {
			d.log.WarnContext(ctx, "the cloud-init ISO of a deleted VM may be left over", "vm", string(vm), "node", nodes[i], "error", err)
		}
	})
}

// seedDrives are the drives that hold a seed of ours, by key.
func seedDrives(c config) map[string]string {
	out := map[string]string{}
	for key, value := range c {
		if volume := volumeOf(parseProperties(string(value))); diskKey.MatchString(key) && seedForm.MatchString(volume) {
			out[key] = volume
		}
	}
	return out
}
