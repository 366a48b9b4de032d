package selfbackup

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// labelFolder has a label for each backup in an archive, under the backup's name.
const labelFolder = "labels"

// passwordPlace is what the sealed password is bound to.
const passwordPlace = "backup/control-plane"

// label leads from the master key to the archive's password, without the store. It is not encrypted as a whole.
type label struct {
	Release string `json:"release"`
	// KeyID names a master key that opens both the label and the backup. It is empty if there was a rotation in between.
	KeyID string `json:"key_id,omitempty"`
	// DataKeys are wrapped with the master key, as in the store, and Password is sealed with them.
	DataKeys []byte `json:"data_keys"`
	Password []byte `json:"password"`
	// Bytes is the size of the backup without its image files.
	Bytes int64 `json:"bytes,omitempty"`
	// Images are the names of the files that the backup needs.
	Images []string `json:"images,omitempty"`
}

// putLabel keeps an intact label, whose data keys are wrapped as those in the backup are.
func (k *Keeper) putLabel(ctx context.Context, a backuptarget.Archive, of result, head backup.Head) error {
	if stored, err := readLabel(ctx, a, of.Name); err != nil || stored.Password != nil {
		return err
	}
	password, err := k.password(ctx)
	if err != nil {
		return err
	}
	l := label{Release: head.Release, Bytes: k.examine(of.Name).Bytes}
	for _, image := range head.Images {
		l.Images = append(l.Images, image.Name)
	}
	if l.Password, err = k.Sealer.Seal([]byte(password), passwordPlace); err != nil {
		return err
	}
	if l.DataKeys, err = k.Store.FindRingKey(ctx, secrets.DataKeys); err != nil {
		return err
	}
	if id, err := secrets.MasterKeyID(l.DataKeys); err == nil && id == of.KeyID {
		l.KeyID = id
	}
	content, _ := json.Marshal(l) // Strings and bytes always encode.
	return a.Notes(labelFolder).Write(ctx, of.Name, content)
}

// readLabel returns the zero label for one that is missing or damaged.
func readLabel(ctx context.Context, a backuptarget.Archive, name string) (l label, _ error) {
	content, err := a.Notes(labelFolder).Read(ctx, name)
	if err != nil || json.Unmarshal(content, &l) != nil {
		return label{}, err
	}
	return l, nil
}

func readLabels(ctx context.Context, a backuptarget.Archive) (map[string]label, error) {
	names, err := a.Notes(labelFolder).List(ctx)
	labels := map[string]label{}
	for _, name := range names {
		if err == nil && !timeOf(name).IsZero() {
			labels[name], err = readLabel(ctx, a, name)
		}
	}
	return labels, err
}

// labelRing presents the data keys of a label as a store would.
type labelRing struct{ dataKeys []byte }

func (r *labelRing) FindRingKey(context.Context, string) (hcp.Sealed, error) { return r.dataKeys, nil }

func (r *labelRing) RingKey(context.Context, string, hcp.Sealed) (hcp.Sealed, error) {
	return nil, errors.ErrUnsupported
}

// ReplaceRingKey is called on the way from a key file to Vault.
func (r *labelRing) ReplaceRingKey(_ context.Context, _ string, _, next hcp.Sealed) error {
	r.dataKeys = next
	return nil
}
