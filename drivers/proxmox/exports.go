package proxmox

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var (
	_ drivers.LiveReader        = (*Driver)(nil)
	_ drivers.VolumeTransferrer = (*Driver)(nil)
)

// exportForm matches the snapshot that stands for an export. No snapshot of a tenant has a hyphen in its name.
var exportForm = regexp.MustCompile(`^hcp-export-[0-9a-z]{12}$`)

// exportSnapshot names that snapshot. The name is short, because LVM appends it to the name of each volume.
func exportSnapshot(e drivers.Export) string { return "hcp-export-" + vmDigest(hcp.VMID(e.Name)) }

const (
	exportDescription = "Temporary snapshot for an HCP backup."
	agentResponded    = " The guest agent responded."
)

var errNoLiveExport = hcp.Errorf(hcp.CodeConflict, "not_stopped", "the storage of one of the VM's disks cannot be read while the VM is running").
	WithHint("stop the VM first")

// BeginExport implements drivers.LiveReader with a snapshot of the whole VM, for which Proxmox freezes the guest.
func (d *Driver) BeginExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (result drivers.ExportTask, err error) {
	result.Task, err = d.switching(ctx, tok, ref, func(ctx context.Context, m *machine, s state) (drivers.Task, error) {
		// The tasks come first. Otherwise a task that ends between the two reads would appear in neither.
		task, runs := d.underWay(ctx, m, opTaskSnapshot, "qmsnapshot")
		list, err := d.snapshots(ctx, m)
		if err != nil {
			return drivers.Task{}, surelyNot(err)
		}
		name := exportSnapshot(e)
		for _, t := range list {
			if exportForm.MatchString(t.Name) && (t.Name != name || !t.isWhole()) {
				return d.removeExport(ctx, m, list, t)
			}
		}
		if t := named(list, name); t != nil {
			result.IsQuiesced, err = d.checkFreeze(ctx, m, *t)
			return drivers.Finished(drivers.NoteAlreadyThere), err
		}
		if runs {
			return task, nil
		}
		if err := d.checkExport(ctx, m, tok.VM, e); err != nil {
			return drivers.Task{}, err
		}
		description := exportDescription
		if s.power() == hcp.PowerRunning && m.conf.hasAgent() && d.pingAgent(ctx, m) {
			description += agentResponded
		}
		return d.task(ctx, http.MethodPost, m.path("snapshot"), url.Values{"snapname": {name}, "description": {description}}, opTaskSnapshot)
	})
	return result, err
}

func named(list []taken, name string) *taken {
	if i := slices.IndexFunc(list, func(t taken) bool { return t.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// checkExport fails unless a snapshot of the VM can be created, read and removed.
func (d *Driver) checkExport(ctx context.Context, m *machine, vm hcp.VMID, e drivers.Export) error {
	if err := m.mustRest(); err != nil {
		return err
	}
	for _, name := range e.Volumes {
		if _, err := m.conf.attachedDisk(ctx, vm, name); err != nil {
			return err
		}
	}
	kinds, err := d.storageKinds(ctx, m.node)
	if err != nil {
		return err
	}
	volumes := []string{volumeOf(parseProperties(string(m.conf["efidisk0"]))), volumeOf(parseProperties(string(m.conf["tpmstate0"])))}
	for _, one := range m.conf.disks() {
		volumes = append(volumes, one.volume)
	}
	for _, volume := range volumes {
		if volume != "" && !kinds.canExportLive(volume) {
			return errNoLiveExport.WithCause(fmt.Errorf("%s is not on LVM-thin, ZFS or RBD, and is not a qcow2 file with internal snapshots", volume))
		}
	}
	if err := d.checkSnapshotNames(ctx, m, exportSnapshot(e)); hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return errNoLiveExport.WithCause(err)
	} else if err != nil {
		return err
	}
	sh, err := d.openShell(ctx, m.node) // Without it, the snapshot could be neither read nor removed.
	if err == nil {
		sh.close()
	}
	return err
}

func (d *Driver) pingAgent(ctx context.Context, m *machine) bool {
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	return d.api.call(ctx, exchange{method: http.MethodPost, path: m.path("agent", "ping")}) == nil
}

// checkFreeze reports whether the guest was frozen for the snapshot, and thaws it if Proxmox could not. Only recent
// versions log that the freeze was skipped, hence the ping.
func (d *Driver) checkFreeze(ctx context.Context, m *machine, t taken) (wasFrozen bool, err error) {
	const startsBefore = 60 // The task waits up to ten seconds for the VM's lock before it records the time.
	tasks, err := d.api.tasks(ctx, m.node, url.Values{"source": {"all"}, "vmid": {m.id}, "typefilter": {"qmsnapshot"},
		"since": {strconv.FormatInt(t.At.number()-startsBefore, 10)}})
	if err != nil || len(tasks) == 0 {
		return false, surelyNot(err)
	}
	lines, err := d.taskLog(ctx, tasks[0].taskID)
	if err != nil {
		return false, surelyNot(err)
	}
	if containsAny(lines, "guest-fsfreeze-thaw problems") {
		return false, d.thaw(ctx, m)
	}
	if !containsAny([]string{t.Description}, agentResponded) || slices.ContainsFunc(lines, isFailedFreeze) {
		return false, nil
	}
	var node struct {
		Version string `json:"version"`
	}
	if err := d.api.get(ctx, apiPath("nodes", m.node, "version"), nil, &node); err != nil {
		return false, surelyNot(err)
	}
	return isAtLeast(node.Version, 9, 1), nil // Earlier versions may log nothing when the agent refuses to freeze.
}

// isFailedFreeze reports whether a line of a snapshot's log says that the freeze failed or was skipped. Those messages
// differ between versions, so every mention counts except the announcement that libpve-guest-common-perl 6.0.3 has added.
func isFailedFreeze(line string) bool {
	return strings.Contains(line, "freez") && strings.TrimSpace(line) != "freeze guest filesystem"
}

// thaw works over SSH, because the API call needs a privilege that HCP has no other use for.
func (d *Driver) thaw(ctx context.Context, m *machine) error {
	return d.changeOverSSH(ctx, m.node, func(sh *shell) error {
		if err := sh.run("qm", "guest", "cmd", m.id, "fsfreeze-thaw"); drivers.IsLocal(err) {
			return err
		}
		return nil // The guest may be stopped or have no agent.
	})
}

func (d *Driver) changeOverSSH(ctx context.Context, node string, change func(*shell) error) error {
	sh, err := d.openShell(ctx, node)
	if err != nil {
		return err
	}
	defer sh.close()
	if err := drivers.MaySend(ctx); err != nil {
		return err
	}
	return change(sh)
}

// EndExport implements drivers.LiveReader.
func (d *Driver) EndExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.Task, error) {
	m, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if m == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	// The tasks come first, because a task that has just started has not listed its snapshot yet.
	if task, runs, err := d.snapshotTask(ctx, m); runs || err != nil {
		return task, err
	}
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if t := named(list, exportSnapshot(e)); t != nil {
		return d.removeExport(ctx, m, list, *t)
	}
	return drivers.Finished(drivers.NoteAlreadyAbsent), nil
}

// snapshotTask returns a running task that creates or deletes a snapshot. Unlike underWay, it does not guess.
func (d *Driver) snapshotTask(ctx context.Context, m *machine) (task drivers.Task, runs bool, err error) {
	running, err := d.api.running(ctx, m.node, m.id)
	for _, t := range running {
		if t.kind == "qmsnapshot" || t.kind == "qmdelsnapshot" {
			return promised(t.upid, opTaskSnapshot), true, nil
		}
	}
	return drivers.Task{}, false, surelyNot(err)
}

// removeExport takes the next step toward removing t, which is one of the machine's snapshots in list.
func (d *Driver) removeExport(ctx context.Context, m *machine, list []taken, t taken) (drivers.Task, error) {
	if task, runs, err := d.snapshotTask(ctx, m); runs || err != nil {
		return task, err
	}
	now, err := d.snapshots(ctx, m)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	if again := named(now, t.Name); again == nil || again.State != t.State { // Its task has just ended.
		return drivers.Finished(""), nil
	}
	if err := d.recoverExport(ctx, m, list, t); err != nil {
		return drivers.Task{}, err
	}
	if err := d.releaseExport(ctx, m, t.Name); err != nil {
		return drivers.Task{}, err
	}
	var params url.Values
	if !t.isWhole() { // Some disks may lack the snapshot.
		params = url.Values{"force": {"1"}}
	}
	return d.task(ctx, http.MethodDelete, m.path("snapshot", t.Name), params, opTaskDeleteSnapshot)
}

// recoverExport thaws the guest and removes the lock if the task of an export has died. No snapshot task is running, so
// the lock is the export's if that is the only incomplete snapshot. Any other lock is an error.
func (d *Driver) recoverExport(ctx context.Context, m *machine, list []taken, t taken) error {
	lock := m.conf["lock"]
	isStale := t.State == "prepare" && lock == "snapshot" || t.State == "delete" && lock == "snapshot-delete"
	if !isStale || slices.ContainsFunc(list, func(other taken) bool { return other.Name != t.Name && !other.isWhole() }) {
		return m.mustRest()
	}
	if t.State == "prepare" {
		if err := d.thaw(ctx, m); err != nil {
			return err
		}
	}
	return d.changeOverSSH(ctx, m.node, func(sh *shell) error { return sh.run("qm", "unlock", m.id) })
}

// dropExports removes the exports of a VM that is about to be deleted. Their clones would keep its disks alive on ZFS.
func (d *Driver) dropExports(ctx context.Context, m *machine, vm hcp.VMID) error {
	if m.conf["parent"] == "" && m.conf["lock"] != "snapshot" {
		return nil
	}
	for range 5 {
		list, err := d.snapshots(ctx, m)
		i := slices.IndexFunc(list, func(t taken) bool { return exportForm.MatchString(t.Name) })
		if isMissing(err, m.id) {
			return nil // The destroy call finds out whether the machine is gone or has moved.
		} else if err != nil || i < 0 {
			return surelyNot(err)
		}
		task, err := d.removeExport(ctx, m, list, list[i])
		if err != nil {
			return surelyNot(err) // The machine itself is untouched.
		}
		if err := d.await(ctx, task.Ref.ID); hcp.IsCode(err, hcp.CodeOutcomeUnknown) {
			return busy.WithCause(err)
		} else if err != nil { // A storage that is lost for good must not prevent the delete.
			d.log.WarnContext(ctx, "the temporary snapshot of a deleted VM may be left over", "vmid", m.id, "error", err)
			return surelyNot(d.reload(ctx, m, vm))
		}
		if err := d.reload(ctx, m, vm); err != nil {
			return surelyNot(err)
		}
	}
	return m.busy()
}
