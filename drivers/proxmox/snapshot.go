package proxmox

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	opTaskSnapshot       = "snapshot"
	opTaskRevert         = "revert"
	opTaskDeleteSnapshot = "delete_snapshot"
)

// ourName is the form of the names that HCP gives to snapshots and volumes.
var ourName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]{1,39}$`)

func checkName(name string) error {
	if ourName.MatchString(name) && name != youAreHere && name != "pending" {
		return nil
	}
	return hcp.Errorf(hcp.CodeInternal, "invalid_name", "the name has a format that the hypervisor does not accept")
}

var snapshotBroken = hcp.Errorf(hcp.CodeConflict, "snapshot_broken", "the snapshot is incomplete").WithHint("delete it and create a new one")

// taken is a line of the list. The last one is the machine as it is now.
type taken struct {
	Name   string `json:"name"`
	Parent string `json:"parent"`
	At     word   `json:"snaptime"`
	Memory word   `json:"vmstate"`
	State  string `json:"snapstate"`

	Description string `json:"description"`
}

func (t taken) isWhole() bool { return t.State == "" }

// youAreHere is no snapshot; checkName lets no other be called so.
const youAreHere = "current"

func (d *Driver) snapshots(ctx context.Context, m *machine) (list []taken, err error) {
	return list, fail(d.api.get(ctx, m.path("snapshot"), nil, &list), opRead)
}

// Snapshots lists what the machine's configuration knows.
func (d *Driver) Snapshots(ctx context.Context, ref hcp.ProviderRef) ([]drivers.Snapshot, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.locate(ctx, ref)
	if err != nil {
		return nil, err
	}
	if m == nil || m.other != "" {
		return nil, hcp.NotFound("VM on the hypervisor")
	}
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return nil, err
	}
	var out []drivers.Snapshot
	current := ""
	for _, t := range list {
		if t.Name == youAreHere {
			current = t.Parent
			continue
		}
		if exportForm.MatchString(t.Name) {
			continue
		}
		out = append(out, drivers.Snapshot{Name: t.Name, TakenAt: time.Unix(t.At.number(), 0).UTC(), HasMemory: t.Memory.isSet(), IsWhole: t.isWhole()})
	}
	if t := named(list, current); t != nil && exportForm.MatchString(t.Name) {
		current = t.Parent
	}
	for i := range out {
		out[i].IsCurrent = out[i].Name == current
	}
	return out, nil
}

// onSnapshot is existing for verbs on a snapshot; nil: there is none of that name.
func (d *Driver) onSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string,
	do func(context.Context, *machine, *taken) (drivers.Task, error)) (drivers.Task, error) {
	if err := checkName(name); err != nil {
		return drivers.Task{}, err
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	return do(ctx, m, named(list, name))
}

// TakeSnapshot takes one. A worker that dies leaves the machine locked and a
// snapshot in preparation: Proxmox lets nobody but root clean that up.
func (d *Driver) TakeSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string, withMemory bool) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		if there != nil && there.isWhole() {
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		}
		if t, runs := d.underWay(ctx, m, opTaskSnapshot, "qmsnapshot"); runs && there != nil {
			return t, nil
		} else if runs {
			return drivers.Task{}, m.busy() // ours of a moment ago, or another's: the next look tells
		}
		if err := m.mustRest(); err != nil {
			return drivers.Task{}, err
		}
		if there != nil {
			return drivers.Task{}, snapshotBroken
		}
		if err := d.checkSnapshotNames(ctx, m, name); err != nil {
			return drivers.Task{}, err
		}
		params := url.Values{"snapname": {name}}
		if withMemory {
			params.Set("vmstate", "1")
		}
		return d.task(ctx, http.MethodPost, m.path("snapshot"), params, opTaskSnapshot)
	})
}

// RevertSnapshot brings the machine's configuration back, too, with the marker in its tags. Proxmox keeps the
// current description.
func (d *Driver) RevertSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		if there == nil {
			return drivers.Task{}, hcp.NotFound("snapshot")
		}
		then, err := d.configAt(ctx, m, name)
		if err != nil {
			return drivers.Task{}, surelyNot(err)
		}
		if then.marker() != tok.VM {
			return drivers.Task{}, foreign()
		}
		if t, runs := d.underWay(ctx, m, opTaskRevert, "qmrollback"); runs {
			return t, nil
		}
		if err := m.mustRest(); err != nil {
			return drivers.Task{}, err
		}
		if !there.isWhole() {
			return drivers.Task{}, snapshotBroken
		}
		if missing, err := d.missingDisk(ctx, m, then); err != nil {
			return drivers.Task{}, err
		} else if missing != nil {
			return drivers.Task{}, hcp.SnapshotDiskMissing(cmp.Or(recordedName(ctx, missing.volume, tok.VM), missing.key))
		}
		if err := d.checkRevertedVolumes(ctx, m, then); err != nil {
			return drivers.Task{}, err
		}
		if err := d.checkRevertedNICs(ctx, m, *there, then); err != nil {
			return drivers.Task{}, err
		}
		d.agents.drop(m.id)
		return d.task(ctx, http.MethodPost, m.path("snapshot", name, "rollback"), nil, opTaskRevert)
	})
}

// configAt is the configuration that a snapshot holds.
func (d *Driver) configAt(ctx context.Context, m *machine, snapshot string) (config, error) {
	c := config{}
	return c, fail(d.api.get(ctx, m.path("config"), url.Values{"snapshot": {snapshot}}, &c), opRead)
}

// DeleteSnapshot removes one. One that never became whole, or that has lost a disk, goes only by force, as parts
// of it may not be there.
func (d *Driver) DeleteSnapshot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	return d.onSnapshot(ctx, tok, ref, name, func(ctx context.Context, m *machine, there *taken) (drivers.Task, error) {
		if there == nil {
			return drivers.Finished(drivers.NoteAlreadyAbsent), nil
		}
		if t, runs := d.underWay(ctx, m, opTaskDeleteSnapshot, "qmdelsnapshot"); runs {
			return t, nil
		}
		if err := m.mustRest(); err != nil {
			return drivers.Task{}, err
		}
		then, err := d.configAt(ctx, m, name)
		if err != nil {
			return drivers.Task{}, surelyNot(err)
		}
		missing, err := d.missingDisk(ctx, m, then)
		if err != nil {
			return drivers.Task{}, err
		}
		var params url.Values
		if !there.isWhole() || missing != nil {
			params = url.Values{"force": {"1"}}
		}
		return d.task(ctx, http.MethodDelete, m.path("snapshot", name), params, opTaskDeleteSnapshot)
	})
}
