// Package filestore is the contract of the provider that keeps the files of shares, and its simulator. Start reading at Storage.
package filestore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// Service is what the provider does.
const Service backend.Service = "file-storage"

// ProviderType describes the provider for the registration of the service.
func ProviderType() backend.Type { return backend.Type{Service: Service, Feature: "file storage"} }

// Storage has a volume for each share. Only jobs change one, so it has no objects to sync. Every call can be repeated,
// and returns Lost for a volume that does not exist, unless it creates or removes something.
type Storage interface {
	backend.Backend
	// Create leaves the files and the limit of an existing volume as they are. A later call can give an owner to one without.
	Create(ctx context.Context, volume string, owner hcp.ProjectID, limitBytes int64) error
	// Resize returns BelowUsage instead of lowering the limit that far.
	Resize(ctx context.Context, volume string, limitBytes int64) error
	// Remove deletes a volume with its files and its key. It fails if the volume has snapshots.
	Remove(ctx context.Context, volume string) error

	// Grant returns the volume's key, which it creates if there is none.
	Grant(ctx context.Context, volume string) (nfs.Backing, error)
	// Revoke deletes that key, and ends its sessions.
	Revoke(ctx context.Context, volume string) error

	// Volumes lists those of the installation.
	Volumes(ctx context.Context) ([]string, error)
	// Owner is empty if the volume's create has not finished.
	Owner(ctx context.Context, volume string) (hcp.ProjectID, error)
	Usage(ctx context.Context, volume string) (Usage, error)
	// IsEmpty is exact, and also counts empty files and directories.
	IsEmpty(ctx context.Context, volume string) (bool, error)

	// Snapshot takes one unless it exists, and returns its path below the volume's root.
	Snapshot(ctx context.Context, volume, name string) (path string, _ error)
	Snapshots(ctx context.Context, volume string) ([]string, error)
	RemoveSnapshot(ctx context.Context, volume, name string) error

	// ReadFiles walks the directory that Snapshot has returned. It fails if it stalls, and has no other time limit.
	ReadFiles(ctx context.Context, volume, dir string, visit Visit) error
	// WriteFiles fills an empty volume, with the same time limit. It trusts the walk, and cannot be repeated.
	WriteFiles(ctx context.Context, volume string, walk Walk) error
}

// Usage lags behind writes by some seconds.
type Usage struct{ Bytes, LimitBytes int64 }

// Use returns the installation's Storage.
func Use(ctx context.Context, providers *backend.Registry) (Storage, error) {
	b, err := providers.Use(ctx, Service)
	if err != nil {
		return nil, err
	}
	return b.(Storage), nil
}

const reasonLost = "share_lost"

// Lost is the error for a volume that the provider does not have.
func Lost() error {
	return hcp.Errorf(hcp.CodeConflict, reasonLost, "the file storage does not have the share's files").
		WithHint("ask the operator whether they can be recovered, or delete the share with --force")
}

// IsLost reports whether an error is Lost.
func IsLost(err error) bool { return err != nil && hcp.AsError(err).Reason == reasonLost }

// BelowUsage is the error for a limit that the files exceed.
func BelowUsage() error {
	return hcp.Errorf(hcp.CodeConflict, "size_below_usage", "the share holds more than size_gib").
		WithHint("delete files first, or choose a larger size_gib; hcpctl share usage shows how much it holds")
}

// HasSnapshots is the error for the removal of a volume that has snapshots.
func HasSnapshots() error {
	return hcp.Errorf(hcp.CodeConflict, "has_snapshots", "the share has snapshots").
		WithHint("delete them first; hcpctl share-snapshot create --adopt makes one known to HCP")
}
