// Package backuptarget is the providers that store backups, and the repository that each project has on them.
// Start reading at Vault.
package backuptarget

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/engine/background"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Repository holds one project's backups on one target. Its errors are *hcp.Error, whose messages name no location.
type Repository interface {
	// Format is that of the files that Save takes and Load returns.
	Format() hcp.ImageFormat
	// Exists only reads.
	Exists(ctx context.Context) (bool, error)
	// Create does nothing if it exists. Only one caller in the installation may call it at a time.
	Create(ctx context.Context) error
	// Save stores a disk of a backup, and returns the disk with its snapshot. If content has Changes, it reads only those,
	// and takes the rest from the disk's Parent: CONFLICT with ReasonNoParent.
	Save(ctx context.Context, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error)
	// Load writes a disk. VERIFICATION_FAILED with ReasonDamaged.
	Load(ctx context.Context, disk hcp.BackupDisk, to io.Writer) error
	// Holes returns most of the ranges in which a disk has only zeros, or nil if it cannot tell.
	Holes(ctx context.Context, disk hcp.BackupDisk) []drivers.DiskRange
	// Forget removes all that was saved for a backup, whole or not.
	Forget(ctx context.Context, backup string) error
	// Snapshots lists the disks, and Sizes has the sizes of some or all in bytes, by snapshot. Both only read.
	Snapshots(ctx context.Context) ([]Snapshot, error)
	Sizes(ctx context.Context, snapshots ...string) (map[string]int64, error)
	// Check reads everything. VERIFICATION_FAILED with ReasonDamaged.
	Check(ctx context.Context) error
	Ledger() Ledger
}

// Opener returns a project's repository on a target.
type Opener interface {
	Repository(ctx context.Context, target string, project hcp.ProjectID) (Repository, error)
}

// target is the Backend of a backup target.
type target interface {
	repository(project hcp.ProjectID, key string) Repository
	children(ctx context.Context, folder string) ([]string, error)
}

// stateless completes the Backend of a target, which has no connection and no objects that HCP keeps in sync.
type stateless struct{}

func (stateless) Sync(context.Context, string, backend.Want) (bool, error)    { return false, nil }
func (stateless) Drifted(context.Context, []backend.Object) ([]string, error) { return nil, nil }
func (stateless) Close() error                                                { return nil }

// Vault is one node's access to all backups.
type Vault struct {
	Providers *backend.Registry
	// Reads runs the work that lasts as long as a disk is large, and Upkeep the rest, which must not wait for that.
	Reads, Upkeep *background.Tasks
	// OnDamage is called once damage has been recorded. It is optional.
	OnDamage func(context.Context, catalog.Repository)
}

// maxUpkeep is how many repositories a node creates or prunes at once.
const maxUpkeep = 8

// NewVault returns a Vault that runs at most maxReads verifications and transfers of volumes at once.
func NewVault(providers *backend.Registry, maxReads int) *Vault {
	return &Vault{Providers: providers, Reads: background.New(providers.Clock, cmp.Or(maxReads, maxUpkeep)), Upkeep: background.New(providers.Clock, maxUpkeep)}
}

// ReasonTargetGone is the reason of the error for a target that has been unregistered, which only a simulated one can
// be while it has backups.
const ReasonTargetGone = "backup_target_gone"

// Repository implements Opener. It does not connect.
func (v *Vault) Repository(ctx context.Context, targetID string, project hcp.ProjectID) (Repository, error) {
	t, err := v.open(ctx, targetID)
	if err != nil {
		return nil, err
	}
	key, err := v.Password(ctx, targetID, project)
	return watched{Repository: t.repository(project, key), vault: v, target: targetID, name: project}, err
}

// WithPassword returns a repository that is yet to be imported.
func (v *Vault) WithPassword(ctx context.Context, targetID string, name hcp.ProjectID, password string) (Repository, error) {
	t, err := v.open(ctx, targetID)
	if err != nil {
		return nil, err
	}
	return t.repository(name, password), nil
}

// Names returns the names of the repositories on a target.
func (v *Vault) Names(ctx context.Context, targetID string) (names []hcp.ProjectID, err error) {
	t, err := v.open(ctx, targetID)
	if err != nil {
		return nil, err
	}
	all, err := t.children(ctx, "")
	for _, name := range all {
		if hcp.IsID(hcp.KindProject, name) {
			names = append(names, hcp.ProjectID(name))
		}
	}
	return names, classify(err)
}

func (v *Vault) open(ctx context.Context, targetID string) (target, error) {
	var p backend.Provider
	record, err := v.Providers.Store.GetRecord(ctx, persistence.RecordProvider, targetID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, hcp.Errorf(hcp.CodeConflict, ReasonTargetGone, "the operator has removed the backup's target").WithHint("delete the backup")
	} else if err == nil {
		err = json.Unmarshal(record.Body, &p)
	}
	if err != nil {
		return nil, err
	}
	credentials, err := v.Providers.Credentials(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	b, err := v.Providers.Open(ctx, p, credentials)
	t, isTarget := b.(target)
	if err != nil || !isTarget {
		return nil, unavailable(err)
	}
	return t, nil
}

// PasswordSecret names the secret that holds the password of an imported repository.
func PasswordSecret(targetID string, name hcp.ProjectID) string {
	return "provider/" + targetID + "/repository/" + string(name)
}

// Password returns the password that an import has stored, or else the project's Key.
func (v *Vault) Password(ctx context.Context, targetID string, name hcp.ProjectID) (string, error) {
	secret := PasswordSecret(targetID, name)
	sealed, err := v.Providers.Store.Secret(ctx, secret)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return Key(ctx, v.Providers.Seed, name)
	} else if err != nil {
		return "", err
	}
	plain, err := v.Providers.Sealer.Open(sealed, secret)
	return string(plain), err
}

// Key returns the password of a project's repositories. It is derived from the installation's sealed seed, so a
// control plane that is restored from an older backup still has it.
func Key(ctx context.Context, seed func(context.Context) ([]byte, error), project hcp.ProjectID) (string, error) {
	secret, err := seed(ctx)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, secret)
	_, _ = mac.Write([]byte("backup repository " + project)) // A hash never fails.
	return hex.EncodeToString(mac.Sum(nil)), nil
}
