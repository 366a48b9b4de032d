package backend

import "context"

// Permitting is an Object that opens access, or gives up a protection. After a restore of the store, HCP withholds those
// of its permissions that the provider does not have.
type Permitting interface {
	Object
	// Permissions names each one for tenants. The names are stored, so they must not change between releases.
	Permissions() []string
	// Without returns the object with these permissions left out, or nil if nothing remains of it.
	Without(permissions []string) Object
}

// Enforcer is the Backend of a service whose objects are Permitting.
type Enforcer interface {
	// Permitted only reads. It returns those of an object's permissions that are in force, and may return others too.
	Permitted(ctx context.Context, o Permitting) ([]string, error)
}
