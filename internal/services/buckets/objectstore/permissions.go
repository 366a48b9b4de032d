package objectstore

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// The permissions of buckets and keys.
const (
	PublicRead   = "public read access"
	NoVersioning = "overwriting objects without versioning"
	KeyAccess    = "access with this key"
)

// Permissions implements backend.Permitting.
func (b Bucket) Permissions() (all []string) {
	if b.IsPublic {
		all = append(all, PublicRead)
	}
	if !b.Versioning {
		all = append(all, NoVersioning)
	}
	return all
}

// Without implements backend.Permitting.
func (b Bucket) Without(permissions []string) backend.Object {
	b.IsPublic = b.IsPublic && !slices.Contains(permissions, PublicRead)
	b.Versioning = b.Versioning || slices.Contains(permissions, NoVersioning)
	return b
}

// PermittedIfAbsent is what Permitted returns for a bucket that the provider lacks. A new one has nothing to expose,
// but a lost one may come back.
func (b Bucket) PermittedIfAbsent() []string {
	if b.IsNew {
		return b.Permissions()
	}
	return []string{NoVersioning}
}

// Permissions implements backend.Permitting. A key's scope never changes, so it has only one.
func (Key) Permissions() []string { return []string{KeyAccess} }

// Without implements backend.Permitting.
func (k Key) Without(permissions []string) backend.Object {
	if slices.Contains(permissions, KeyAccess) {
		return nil
	}
	return k
}
