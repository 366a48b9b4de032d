package proxmox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.HASetter = (*Driver)(nil)

var hostDeviceKey = regexp.MustCompile(`^(hostpci|usb|parallel|serial|virtiofs)\d+$`)

// CheckHA implements drivers.HASetter.
func (d *Driver) CheckHA(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.own(ctx, vm, ref)
	if err != nil {
		return err
	}
	return d.checkHA(ctx, m)
}

func (d *Driver) checkHA(ctx context.Context, m *machine) error {
	list, err := d.resources(ctx, "")
	if err != nil {
		return surelyNot(err)
	}
	if blockers := m.haBlockers(list); len(blockers) > 0 {
		return drivers.CannotProtect(errors.New(strings.Join(blockers, "; ")))
	}
	var obstacles []string
	for _, r := range list {
		if r.Type != "node" || r.Node == m.node {
			continue
		}
		blockers, err := d.takeoverBlockers(ctx, m, r, list)
		if err != nil {
			return surelyNot(err)
		}
		if len(blockers) == 0 {
			return nil
		}
		obstacles = append(obstacles, blockers...)
	}
	return drivers.CannotProtect(errors.New("no other node can start the VM: " + strings.Join(obstacles, "; ")))
}

// takeoverBlockers applies the checks of a migration of the stopped VM, apart from those about copying its disks.
func (d *Driver) takeoverBlockers(ctx context.Context, m *machine, node resource, list []resource) ([]string, error) {
	host := node.Node
	switch {
	case !d.opts.allows(host):
		return []string{"the cluster option nodes excludes node " + host}, nil
	case node.Status == "offline" || !d.answers(ctx, host):
		return []string{fmt.Sprintf("node %s is unreachable", host)}, nil
	}
	if err := m.mustRest(); err != nil { // Proxmox refuses the precondition of a locked VM.
		return nil, err
	}
	var p precondition
	if err := d.api.get(ctx, m.path("migrate"), url.Values{"target": {host}}, &p); err != nil {
		return nil, fail(err, opRead)
	}
	target := p.NotAllowed[host]
	rules, err := d.recoveryBlockers(ctx, m, host, target.HARules)
	if err != nil {
		return nil, err
	}
	target.HARules = rules
	found := target.describe(host)
	for _, check := range []func(context.Context, *machine, string, []resource) ([]string, error){d.storageBlockers, d.bridgeBlockers} {
		more, err := check(ctx, m, host, list)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
	return found, nil
}

// SetHA implements drivers.HASetter. It sends only parameters that Proxmox VE 8 and 9 have in common.
func (d *Driver) SetHA(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, isOn bool) (drivers.Task, error) {
	return d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		switch retired := isRetired(m.conf.tags()); {
		case isOn && retired:
			return drivers.Task{}, drivers.Retired()
		case isOn && s.HA.State == haStateError:
			return drivers.Task{}, d.explainHAError(ctx, m)
		case isOn == s.HA.Managed.isSet() && !retired: // A retired VM's resource is ignored only until a rollback.
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		requested, err := d.requestedHAState(ctx, m)
		switch {
		case err != nil:
			return drivers.Task{}, err
		case isOn:
			return drivers.Finished(""), d.enableHA(ctx, m, requested != "")
		case requested == "":
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		return drivers.Finished(""), fail(d.api.change(ctx, http.MethodDelete, haPath(m), nil, nil), opChange)
	})
}

// enableHA requests the power that the VM has, because the HA manager enforces the state of its resource.
func (d *Driver) enableHA(ctx context.Context, m *machine, hasResource bool) error {
	if err := d.checkHA(ctx, m); err != nil {
		return err
	}
	if err := m.mustRest(); err != nil {
		return err
	}
	if t, is := d.underWay(ctx, m, "", "qmstart", "qmstop", "qmshutdown", "qmreboot", "qmsuspend"); is {
		return busy.WithCause(fmt.Errorf("task %s is changing the VM's power", t.Ref.ID))
	}
	s, err := d.state(ctx, m)
	if err != nil {
		return surelyNot(err)
	}
	want := "stopped"
	if s.Status == "running" {
		want = "started"
	}
	if hasResource { // It is ignored, and keeps its settings and rules.
		return d.requestHAState(ctx, m, want)
	}
	params := url.Values{"sid": {"vm:" + m.id}, "state": {want}}
	return fail(d.api.change(ctx, http.MethodPost, apiPath("cluster", "ha", "resources"), params, nil), opChange)
}

// checkStaysProtected refuses to migrate a disk of a VM under HA to a storage that is not shared.
func checkStaysProtected(s state, target resource) error {
	if s.HA.Managed.isSet() && !target.Shared.isSet() {
		return fmt.Errorf("the VM is under HA, and the storage %s is not shared (run `hcpctl vm ha disable VM` first)", target.Storage)
	}
	return nil
}

// haBlockers names what ties the VM to its node. Proxmox accepts any VM as a resource, and fails only at the recovery.
func (m *machine) haBlockers(list []resource) (found []string) {
	add := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	var shared []string
	for _, key := range slices.Sorted(maps.Keys(m.conf)) {
		p := parseProperties(string(m.conf[key]))
		volume := volumeOf(p)
		r, _ := storageOn(list, storageOf(volume), m.node)
		switch {
		case hostDeviceKey.MatchString(key) && volume != "socket" && !strings.EqualFold(volume+p.get("host"), "spice"):
			add("the VM uses the host device %s (remove it)", key)
		case !diskKey.MatchString(key) && !isFirmwareState(key), volume == "none", word(p.get("shared")).isSet():
		case r.Shared.isSet():
			shared = append(shared, r.Storage)
		case seedForm.MatchString(volume):
			add("the cloud-init ISO is on the local storage %s (set the cluster option seed_storage to a shared storage, "+
				"and move the ISO there as docs/operators/proxmox.md describes)", storageOf(volume))
		case isDataVolume(volume):
			add("volume %s is on the local storage %s (%s)", volumeName(volume, homeInName(volume)), storageOf(volume), migrateVolumeRemedy)
		case m.isOwnerOf(volume):
			add("the disk %s is on local storage (%s)", volume, migrateDiskRemedy)
		default:
			add("the drive %s holds %s, which is not on shared storage (eject or detach it)", key, volume)
		}
	}
	canTakeOver := func(r resource) bool {
		isMissing := func(storage string) bool { return !location{storage: storage}.isOn(list, r.Node) }
		return r.Type == "node" && r.Node != m.node && !slices.ContainsFunc(shared, isMissing)
	}
	if !slices.ContainsFunc(list, canTakeOver) {
		add("no other node has all storages of the VM (enable them on another node)")
	}
	return found
}
