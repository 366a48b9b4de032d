package vsphere

import (
	"context"
	"fmt"
	"slices"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.VolumeMigrator = (*Driver)(nil)

// CopyVolumeTo is CopyVolume to the volume's own path on another datastore.
func (d *Driver) CopyVolumeTo(ctx context.Context, tok drivers.Token, name, from, to string) (drivers.Task, error) {
	if from == to { // The caller would take the source for the copy, and delete it.
		return drivers.Task{}, drivers.AlreadyInPool()
	}
	_, ctx, end, err := d.begin(drivers.WithVolumeRecords(ctx, nil), hcp.ProviderRef{ID: string(tok.VM)})
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	s, at, err := d.surveyHome(ctx)
	if err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	sources, err := d.searchDatastore(ctx, s, at, from, tok.VM)
	if err != nil {
		return drivers.Task{}, err
	}
	targets, err := d.searchDatastore(ctx, s, at, to, tok.VM)
	if err != nil {
		return drivers.Task{}, err
	}
	if task, isSettled, err := d.continueCopy(ctx, at, targets, name); err != nil || isSettled {
		return task, err
	}
	source := volumeNamed(sources.found, name)
	if err := d.checkCopy(ctx, s, at, source, to); err != nil {
		return drivers.Task{}, err
	}
	if err := d.checkNotInSnapshots(ctx, source); err != nil {
		return drivers.Task{}, err
	}
	return d.startCopy(ctx, at, source, volume{file: volumePath(to, tok.VM, name)})
}

// checkNotInSnapshots fails if a snapshot of any VM refers to the volume's path. That VM could no longer be reverted.
func (d *Driver) checkNotInSnapshots(ctx context.Context, v volume) error {
	var all machine
	all.Snapshot = &types.VirtualMachineSnapshotInfo{}
	err := d.sweep(ctx, []types.PropertySpec{{Type: "VirtualMachine", PathSet: []string{"snapshot"}}}, func(page []types.ObjectContent) error {
		for _, object := range page {
			for _, property := range object.PropSet {
				if info, is := property.Val.(types.VirtualMachineSnapshotInfo); is {
					all.Snapshot.RootSnapshotList = append(all.Snapshot.RootSnapshotList, info.RootSnapshotList...)
				}
			}
		}
		return nil
	})
	if err != nil {
		return surelyNot(err)
	}
	snapshots, err := d.shots(ctx, &all)
	if hcp.IsCode(err, hcp.CodeNotFound) { // A snapshot was just deleted.
		return busy.WithCause(err)
	}
	for _, s := range snapshots {
		if slices.Contains(volumesOf(disksOf(s.config.Hardware.Device)), v.file) {
			return errInSnapshot.WithCause(fmt.Errorf("snapshot %q of %s refers to %s", s.Name, s.Vm.Value, v.file))
		}
	}
	return surelyNot(err)
}

// checkCopyHost fails unless a host can copy a disk from one datastore to the other. A cordoned one can.
func (s *site) checkCopyHost(at home, from string, to mo.Datastore) error {
	source, isKnown := s.datastoreNamed(at, from)
	canCopy := func(h mo.HostSystem) bool { return isUp(h) && canAccess(h, source) && canAccess(h, to) }
	if isKnown && slices.ContainsFunc(s.hostsOf(at.compute), canCopy) {
		return nil
	}
	return drivers.CannotMigrate(fmt.Errorf("no connected host can access both datastore %s and datastore %s; "+
		"migrate the volume to a shared datastore first", from, to.Name))
}

// checkCopyPrivileges covers the datastores of storage classes, which the probe does not know.
func (d *Driver) checkCopyPrivileges(ctx context.Context, s *site, at home, from string, to mo.Datastore) error {
	n := need{on: append(s.datastoresNamed(at, from), to.Self), privileges: []string{"Datastore.Browse", fileManagement}}
	denied, err := d.readDenied(ctx, n)
	if lacks := denied.describe(s, n); len(lacks) > 0 {
		return drivers.CannotMigrate(fmt.Errorf("the account lacks %s", listed(lacks)))
	}
	return err
}
