package selfbackup

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// exportMarker is an empty file, so that it counts whoever owns it. The store cannot take the note directly, because a
// running hcpd keeps other processes out of SQLite.
func exportMarker(dataDir, keyID string) string {
	return filepath.Join(dataDir, "key-exported-"+strings.TrimPrefix(keyID, "file:"))
}

// NoteExport tells the node that uses a data directory that a master key has been exported.
func NoteExport(dataDir, keyID string) error {
	return os.WriteFile(exportMarker(dataDir, keyID), nil, 0o600)
}

func (k *Keeper) hasExported(keyID string) bool {
	_, err := os.Stat(exportMarker(k.Config.Data, keyID))
	return err == nil
}

// RecordExport tells the other nodes, and later backups, of an export on this node.
func (k *Keeper) RecordExport(ctx context.Context) error {
	id := k.keyID()
	if id == "" || !k.hasExported(id) {
		return nil
	}
	return k.update(ctx, func(s *state) {
		if !slices.Contains(s.ExportedKeys, id) {
			s.ExportedKeys = append(s.ExportedKeys, id)
		}
	})
}
