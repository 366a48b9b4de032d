package backups

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// holdKeys keeps the keys of the encrypted disks from being deleted. An imported backup may name a key that the project
// does not have, and its other disks can still be restored.
func holdKeys(ctx context.Context, o *Backup, env kind.Env) error {
	for _, key := range o.Status.Private.Keys() {
		switch err := volumes.CheckKeyExists(ctx, env.Store, o.Project, key); {
		case err == nil:
			env.Connect(hcp.EdgeConnectedTo, key)
		case !hcp.IsKeyMissing(err):
			return err
		}
	}
	return nil
}

// markLostKeys sets IsKeyLost in each of the disks, and returns the names of those that the project cannot open.
func markLostKeys(ctx context.Context, keys drivers.Keyring, project hcp.ProjectID, disks []hcp.BackupDisk) (names []string, err error) {
	for i, disk := range disks {
		if disk.Key == "" {
			continue
		}
		if disks[i].IsKeyLost, err = keys.IsLost(ctx, project, disk.Key, disk.Wrapped); err != nil {
			return nil, err
		}
		if disks[i].IsKeyLost {
			names = append(names, disk.Name)
		}
	}
	return names, nil
}

// declareWhole makes a backup whose data is whole usable, unless none of its disks can be opened.
func declareWhole(ctx context.Context, o *Backup) error {
	s := &o.Status
	s.Private.Disks = slices.Clone(s.Private.Disks)
	lost, err := markLostKeys(ctx, kind.Instance[drivers.Keyring](o.Job.Services), o.Project, s.Private.Disks)
	if err == nil {
		s.KeyMissing, s.Usable = lost, len(lost) < len(s.Private.Disks)
	}
	return err
}
