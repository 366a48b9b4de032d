package selfbackup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// Inventory is what the nodes have recorded of the backups. Any node can read it, and pass on an operator's request.
type Inventory struct {
	state
	version int64
	// targetName is empty if the target of the copies is no longer registered.
	targetName string
}

// ReadInventory asks neither a node nor a target.
func ReadInventory(ctx context.Context, store persistence.Store) (i Inventory, err error) {
	if i.state, i.version, err = readState(ctx, store); err != nil {
		return i, err
	}
	targets, err := backuptarget.List(ctx, store)
	for _, t := range targets {
		if t.ID == i.Copy.Target {
			i.targetName = t.Name
		}
	}
	return i, err
}

// View returns it as a response shows it.
func (i Inventory) View() v1.SystemBackups {
	byName := map[string][]found{}
	for _, f := range i.places() {
		if f.Node != "" || i.targetName != "" {
			byName[f.Name] = append(byName[f.Name], f)
		}
	}
	view := v1.SystemBackups{Backups: []v1.SystemBackup{}, Pending: i.isRequested(), Error: i.Local.Error}
	if i.targetName != "" || i.Copy.Name == "" {
		view.CopyError = cmp.Or(i.Copy.Error, i.Copy.Flaw)
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(byName))) {
		view.Backups = append(view.Backups, i.viewOf(name, byName[name]))
	}
	return view
}

func (i Inventory) viewOf(name string, places []found) v1.SystemBackup {
	b := v1.SystemBackup{Name: name, CreatedAt: timeOf(name), State: v1.SystemBackupAvailable, Nodes: []string{}}
	keyID := ""
	for _, f := range places {
		if f.Node == "" {
			b.Target = i.targetName
			f.IsDamaged = f.IsDamaged || i.Copy.Flaw != ""
		} else {
			b.Nodes = append(b.Nodes, f.Node)
		}
		b.Bytes, b.Verified, b.Warning = max(b.Bytes, f.Bytes), b.Verified || !f.IsDamaged, cmp.Or(b.Warning, f.Flaw)
		keyID = cmp.Or(keyID, f.KeyID)
	}
	b.MasterKey = i.keyState(keyID)
	if i.isDeleted(name) {
		b.State = v1.SystemBackupDeleting
	} else if i.isHeld(name) {
		b.State = v1.SystemBackupHeld
	}
	return b
}

func (s state) keyState(keyID string) string {
	switch {
	case keyID == "":
		return "unknown"
	case !strings.HasPrefix(keyID, fileKeyPrefix):
		return "in_vault"
	case slices.Contains(s.ExportedKeys, keyID):
		return "exported"
	}
	return "not_exported"
}

// Request returns the change after which the leader creates a backup, whether or not one is due.
func (i *Inventory) Request() persistence.RecordChange {
	i.Requests++
	i.Local.Error = "" // Whoever waits must not take an earlier failure for that of this backup.
	return i.save(i.version)
}

// Delete returns the change after which a backup is removed from all its places.
func (i *Inventory) Delete(name string) (none persistence.RecordChange, _ error) {
	if !slices.ContainsFunc(i.View().Backups, func(b v1.SystemBackup) bool { return b.Name == name }) {
		return none, hcp.NotFound("backup").WithHint("hcpctl system backup list shows the names")
	}
	if name == i.Local.Name || name == i.Copy.Name && i.targetName != "" {
		return none, hcp.Errorf(hcp.CodeConflict, "newest_backup", "%s is the newest backup of HCP on its node or on the target", name).
			WithHint("first create another one with hcpctl system backup create, and wait for its copy")
	}
	for _, list := range [][]found{i.Locals, i.Copies} {
		for n := range list {
			list[n].IsDeleted = list[n].IsDeleted || list[n].Name == name
		}
	}
	return i.save(i.version), nil
}
