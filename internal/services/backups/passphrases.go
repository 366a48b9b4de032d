package backups

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

// passphrases open the encrypted disks of a backup, by their names. They are on its target, under the project's backup key,
// so that the backup does not depend on HCP's store. This is a stored format.
type passphrases map[string]keyvault.Passphrase

// isRefusal tells a key that cannot be used, such as a disabled one, from a fault that a retry may overcome.
func isRefusal(err error) bool {
	return err != nil && hcp.AsError(err).Code.Entry().Status < http.StatusInternalServerError
}

func (s Service) keyring() *keyvault.Keyring {
	return keyvault.NewKeyring(s.Store, s.Vault.Providers.Sealer)
}

// readPassphrases returns none for a backup of an earlier release, or whose file is damaged.
func readPassphrases(ctx context.Context, ledger backuptarget.Ledger, backup string) (passphrases, error) {
	all := passphrases{}
	content, err := ledger.Passphrases(ctx, backup)
	if content != nil {
		err = json.Unmarshal(content, &all)
	}
	return all, err
}

// keepPassphrases stores those that the target lacks. It leaves out a disk whose key cannot be used, because the backup is
// still worth having. Each scan calls it again.
func keepPassphrases(ctx context.Context, keys *keyvault.Keyring, ledger backuptarget.Ledger, b Backup) error {
	if b.Status.ReadOnly || len(b.Status.Private.Keys()) == 0 {
		return nil
	}
	all, err := readPassphrases(ctx, ledger, b.ID)
	if err != nil {
		return err
	}
	hasChanged := false
	for _, disk := range b.Status.Private.Disks {
		if disk.Key == "" || disk.Wrapped == "" {
			continue
		}
		// A disk whose passphrase is stored is exported too, so that a restored store learns again that its key has backups.
		switch p, err := keys.Export(ctx, b.Project, disk.Key, disk.Wrapped); {
		case isRefusal(err):
		case err != nil:
			return err
		case all[disk.Name].Wrapped != p.Wrapped:
			all[disk.Name], hasChanged = p, true
		}
	}
	if !hasChanged {
		return nil
	}
	content, _ := json.Marshal(all) // Strings and times always encode.
	return ledger.PutPassphrases(ctx, b.ID, content)
}

func warnOfUnusableKeys(ctx context.Context, store persistence.Store, o *Backup) error {
	for _, key := range o.Status.Private.Keys() {
		switch err := keyvault.CheckWraps(ctx, store, o.Project, key); {
		case isRefusal(err):
			o.Warn("%s, so the project's backup key alone will not open this backup; "+
				"HCP adds the passphrase to the backup within six hours after the key can be used again", hcp.AsError(err).Message)
		case err != nil:
			return err
		}
	}
	return nil
}

// recoverKeys gives the project the passphrases of the disks that it cannot open. It returns the names of those disks, and of
// the ones that stay lost, in which it sets IsKeyLost.
func (s Service) recoverKeys(ctx context.Context, in Import, ledger backuptarget.Ledger,
	b hcp.Backup) (recovered, lost []string, _ error) {
	keys := s.keyring()
	lacking, err := markLostKeys(ctx, keys, in.Project.ID, b.Disks)
	if err != nil || len(lacking) == 0 {
		return nil, nil, err
	}
	all, err := readPassphrases(ctx, ledger, b.ID)
	if err != nil {
		return nil, nil, err
	}
	submit := func(r resource.Request) error {
		r.DryRun = in.DryRun
		_, err := s.submit(ctx, in.Actor, s.NewID(hcp.KindCommand), r)
		return err
	}
	for i, disk := range b.Disks {
		p := all[disk.Name]
		if !disk.IsKeyLost || p.Key != disk.Key || p.Wrapped != disk.Wrapped {
			continue
		}
		if err := keys.Recover(ctx, in.Project.ID, p, submit); err == nil {
			b.Disks[i].IsKeyLost = false
			recovered = append(recovered, disk.Name)
		} else if !hcp.IsKeyMissing(err) {
			return nil, nil, err
		}
	}
	return recovered, slices.DeleteFunc(lacking, func(name string) bool { return slices.Contains(recovered, name) }), nil
}
