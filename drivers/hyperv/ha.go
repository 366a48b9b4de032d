package hyperv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.HASetter = (*Driver)(nil)

const (
	noFailoverCluster = "standalone hosts cannot restart each other's VMs; register the nodes of a failover cluster"
	// mediumPriority is the priority that the cluster gives a new role.
	mediumPriority = 2000
)

// CheckHA implements drivers.HASetter.
func (d *Driver) CheckHA(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) error {
	v, err := d.find(ctx, id, ref)
	if err != nil {
		return err
	}
	return d.checkFailover(ctx, v)
}

// SetHA adds or removes the VM's cluster role. The VM stays registered on its host, and keeps running.
func (d *Driver) SetHA(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, isOn bool) (drivers.Task, error) {
	return d.onVM(ctx, tok.VM, ref, "", func(ctx context.Context, v *vm, _ string) (drivers.Task, error) {
		switch {
		case isOn && v.isRetired():
			return drivers.Task{}, drivers.Retired()
		case !isOn && !v.IsClustered:
			return drivers.Finished(drivers.NoteAlreadyThere), nil
		case isOn && v.IsClustered:
			return d.enableRoleStart(ctx, v)
		case v.isBusy():
			return drivers.Task{}, errBusy.WithCause(errors.New(v.lockedBy()))
		case isOn:
			return finishedUnless(d.addRole(ctx, v))
		}
		return finishedUnless(d.removeRole(ctx, v))
	})
}

// enableRoleStart raises the priority No Auto Start, with which the cluster would not restart the VM.
func (d *Driver) enableRoleStart(ctx context.Context, v *vm) (drivers.Task, error) {
	var settings autostart
	if err := d.read(ctx, v.host, "set-autostart", v.target(params{"want": nil}), &settings); err != nil {
		return drivers.Task{}, err
	}
	if settings.Priority != 0 {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	settings.Priority = mediumPriority
	return finishedUnless(d.change(ctx, v.host, "set-autostart", v.target(params{"want": settings}), nil))
}

func (d *Driver) addRole(ctx context.Context, v *vm) error {
	if err := d.checkFailover(ctx, v); err != nil {
		return err
	}
	return d.change(ctx, v.host, "add-cluster-role", v.target(nil), nil)
}

func (d *Driver) checkFailover(ctx context.Context, v *vm) error {
	facts, err := d.readHost(ctx, v.host)
	if err != nil {
		return err
	}
	if !facts.IsClusterNode {
		return drivers.CannotProtect(errors.New(noFailoverCluster))
	}
	var h hardware
	if err := d.read(ctx, v.host, "read-hardware", v.target(nil), &h); err != nil {
		return err
	}
	disks, _, err := d.withParents(ctx, v.host, v.diskPaths())
	if hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == drivers.ReasonCannotMigrate { // A file is missing.
		return drivers.CannotProtect(hcp.AsError(err).Err)
	}
	if err != nil {
		return err
	}
	if why := cmp.Or(d.hardwareObstacle(v, h), v.failoverObstacle(h, disks)); why != "" {
		return drivers.CannotProtect(errors.New(why))
	}
	return d.checkOtherNodes(ctx, v)
}

// checkOtherNodes fails unless another node of the failover cluster responds and has the VM's switches.
func (d *Driver) checkOtherNodes(ctx context.Context, v *vm) error {
	var obstacles []string
	for _, r := range d.survey(ctx) {
		lacked := slices.IndexFunc(v.NICs, func(n nic) bool { return n.Switch != "" && !r.value.hasSwitch(n.Switch) })
		switch {
		case r.host == v.host:
		case r.err != nil || !r.value.isServing() || !r.value.IsClusterNode:
			obstacles = append(obstacles, r.host.name+" is not a working node of the failover cluster")
		case lacked >= 0:
			obstacles = append(obstacles, fmt.Sprintf("%s has no virtual switch %q", r.host.name, v.NICs[lacked].Switch))
		default:
			return nil
		}
	}
	return drivers.CannotProtect(errors.New(cmp.Or(strings.Join(obstacles, "; "), "the endpoint lists no other node")))
}

// failoverObstacle says what another node would lack to start the VM, or is empty. The cluster itself only warns of it.
func (v *vm) failoverObstacle(h hardware, diskFiles []string) string {
	if h.GPUPartitions > 0 {
		return "the VM has a GPU partition; remove it first"
	}
	if i := slices.IndexFunc(v.Disks, func(disk drive) bool { return disk.Path == "" }); i >= 0 {
		return "the disk " + v.Disks[i].slotName() + " is a pass-through disk; replace it with a virtual disk"
	}
	isLocal := func(path string) bool { return path != "" && !isCommonPath(path) }
	for _, path := range slices.Concat(diskFiles, h.Folders) {
		if isLocal(path) {
			return fmt.Sprintf("%s is not on a cluster shared volume or an SMB share; move it there with Move-VMStorage", path)
		}
	}
	for _, dvd := range v.DVDs {
		if isLocal(dvd.Path) {
			return fmt.Sprintf("the ISO %s is not on a cluster shared volume or an SMB share; eject it", dvd.Path)
		}
	}
	return ""
}

// removeRole waits while the role moves, starts or stops.
func (d *Driver) removeRole(ctx context.Context, v *vm) error {
	m, err := d.readMigration(ctx, v.host, v.ID, true)
	if err != nil {
		return err
	}
	if m.isActive() {
		return errBusy.WithCause(fmt.Errorf("the cluster role of %s is moving, starting or stopping", v.Name))
	}
	return d.change(ctx, v.host, "remove-cluster-role", v.target(params{"state": v.State}), nil)
}
