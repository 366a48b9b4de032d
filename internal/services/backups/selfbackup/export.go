package selfbackup

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// fileKeyPrefix begins the ID of a master key that is not in Vault.
	fileKeyPrefix = "file:"
	markerPrefix  = "key-exported-"
)

// exportMarker is an empty file, so that it counts whoever owns it. The store cannot take the note directly, because a
// running hcpd keeps other processes out of SQLite.
func exportMarker(dataDir, keyID string) string {
	return filepath.Join(dataDir, markerPrefix+strings.TrimPrefix(keyID, fileKeyPrefix))
}

// NoteExport tells the node that uses a data directory that a master key has been exported.
func NoteExport(dataDir, keyID string) error {
	return os.WriteFile(exportMarker(dataDir, keyID), nil, 0o600)
}

func (k *Keeper) hasExported(keyID string) bool {
	_, err := os.Stat(exportMarker(k.Config.Data, keyID))
	return err == nil
}

// RecordExport tells the other nodes, and later backups, of the exports on this node.
func (k *Keeper) RecordExport(ctx context.Context) error {
	markers, _ := fs.Glob(os.DirFS(k.Config.Data), markerPrefix+"*") // It fails only for a malformed pattern.
	if len(markers) == 0 {
		return nil
	}
	return k.update(ctx, func(s *state) {
		for _, marker := range markers {
			if id := fileKeyPrefix + strings.TrimPrefix(marker, markerPrefix); !slices.Contains(s.ExportedKeys, id) {
				s.ExportedKeys = append(s.ExportedKeys, id)
			}
		}
	})
}
