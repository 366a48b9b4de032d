package contract

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Engine is all that hcpd knows about a database engine.
type Engine struct {
	// Name is that of the managed service, of its image and of the agent's role. Title is for messages.
	Name, Title string
	// Ports are open to clients. The first is the server's.
	Ports        []int
	MinMemoryMiB int

	// Parameters are those that tenants may set. None affects durability, replication, authentication or files.
	Parameters map[string]Values
	// Extensions are those that tenants may install, sorted.
	Extensions []string
	// HasLogicalDatabases says that there can be others than DefaultDatabase.
	HasLogicalDatabases bool
	// Metrics are those that its members report, besides the ones of every engine.
	Metrics []string

	// MaxNameBytes and Reserved limit the names of users and logical databases. A reserved name that ends in _ is a prefix.
	MaxNameBytes int
	Reserved     []string
	// Verifier returns what the server stores for a password of printable ASCII. It takes SaltBytes random bytes, at most 32.
	Verifier  func(password string, salt []byte) string
	SaltBytes int
}

// CheckParameter says why a tenant cannot set a parameter to a value. Whether it fits a VM's memory is the guest's decision.
func (e Engine) CheckParameter(name, value string) error {
	allowed, ok := e.Parameters[name]
	if !ok {
		return fmt.Errorf("parameter %q cannot be set; use one of %s", name, strings.Join(slices.Sorted(maps.Keys(e.Parameters)), ", "))
	}
	if !allowed.Contains(value) {
		return fmt.Errorf("parameter %s cannot be %q; use %s", name, value, allowed.Description)
	}
	return nil
}

var identifier = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// CheckName says why a tenant cannot give a user or a logical database this name.
func (e Engine) CheckName(name string) error {
	if !identifier.MatchString(name) || len(name) > e.MaxNameBytes {
		return fmt.Errorf("%q is not a valid name; use 1 to %d lowercase letters, digits and underscores, with no digit first",
			name, e.MaxNameBytes)
	}
	if name == Admin || name == DefaultDatabase {
		return fmt.Errorf("every database has the user %q and the logical database %q; choose another name", Admin, DefaultDatabase)
	}
	for _, reserved := range append([]string{"hcp_"}, e.Reserved...) {
		if strings.HasSuffix(reserved, "_") && strings.HasPrefix(name, reserved) {
			return fmt.Errorf("%q starts with %s, which is reserved; choose another name", name, reserved)
		}
		if name == reserved {
			return fmt.Errorf("%q is reserved; choose another name", name)
		}
	}
	return nil
}
