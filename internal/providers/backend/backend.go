// Package backend is the contract of the providers that are not hypervisors, such as OVN and PowerDNS, and their
// registry. HCP describes the objects that should exist, and a Backend makes it so. Start reading at Backend.
package backend

import (
	"context"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Service is what a provider does, such as "dns".
type Service string

// Type describes the providers of a Service. A service declares it in its registration, from which make gen writes Types.
type Type struct {
	Service Service
	// Feature names what is not set up while there is no provider.
	Feature string
	// AllowsMany is set if resources refer to the provider that they use. Otherwise an installation has at most one.
	AllowsMany bool
	// Kinds cannot exist without a provider. make gen fills in those of the service.
	Kinds []string
}

// Type returns the description of the service's providers, which is zero if this release does not know them.
func (s Service) Type() Type {
	for _, t := range Types() {
		if t.Service == s {
			return t
		}
	}
	return Type{}
}

// Object is the whole desired state of one resource or VM at a provider.
type Object interface {
	// ObjectID is the ID of the resource or VM.
	ObjectID() string
	// Needs lists the objects that must exist before this one can.
	Needs() []string
}

// Want reads an object from the store. It returns nil if the object should not exist.
type Want func(ctx context.Context) (Object, error)

// Backend is the connection to one provider. It is safe for concurrent use. It marks what it creates with the
// installation and the object's ID, and changes nothing else.
//
// Errors are *hcp.Error, whose message tenants may see, so it names no host or product; the cause has the details.
// An outage is PROVIDER_UNAVAILABLE.
type Backend interface {
	// Check only reads. It returns the provider's version, or the error that keeps it from working, with a remedy
	// for the operator. warnings are faults that affect only a part of the service.
	Check(ctx context.Context) (version string, warnings []string, err error)
	// Sync creates, updates or removes an object, and reports whether it had to. Once it returns, the change is in
	// force, except on the hosts of a Confirmer. Of concurrent calls on any node, the one that called want last decides,
	// so Sync may call it repeatedly.
	// It returns Missing if the provider lacks one of the object's Needs.
	Sync(ctx context.Context, id string, want Want) (changed bool, err error)
	// Drifted only reads. Given all objects that should exist, it returns the IDs of those that are absent or
	// different, and of the installation's other objects. One that cannot be read while the provider works counts as
	// different, and its Sync returns the reason.
	Drifted(ctx context.Context, all []Object) (ids []string, err error)
	Close() error
}

// Adder is a Backend that can extend a large object, such as a security group, at a cost that does not depend on its size.
type Adder interface {
	// Add is Sync for a Want that returns only a part of the object, and removes nothing. Unless it is done or has failed,
	// the caller must Sync the whole object.
	Add(ctx context.Context, id string, want Want) (isDone bool, err error)
}

// Missing is the error for an object that needs another one, which the caller syncs first.
type Missing struct{ ID string }

func (m Missing) Error() string { return "the provider does not have " + m.ID }

// Provider is a registration. Its credentials are sealed apart, under CredentialContext.
type Provider struct {
	ID        string            `json:"id"`
	Name      string            `json:"name"`
	Service   Service           `json:"service"`
	Driver    string            `json:"driver"`
	Endpoint  string            `json:"endpoint"`
	Options   map[string]string `json:"options,omitempty"`
	CreatedAt time.Time         `json:"created_at"`
	// Credentials are the sorted names of its credentials, and CredentialsAt is when those last changed.
	Credentials   []string  `json:"credentials,omitempty"`
	CredentialsAt time.Time `json:"credentials_at,omitzero"`
	Health        Health    `json:"health,omitzero"`
	// Unrepaired is what drift repair knows to differ at the provider. Each check adds it to the warnings.
	Unrepaired []string `json:"unrepaired,omitempty"`
	Repair     Repair   `json:"repair,omitzero"`
}

// IsSimulated reports whether the provider holds nothing outside hcpd, so that it can be removed at any time.
func (p Provider) IsSimulated() bool { return strings.HasPrefix(p.Driver, "sim-") }

// CredentialContext names a provider's secret, which is a JSON object of strings, and binds it to the provider.
func CredentialContext(id string) string { return "provider/" + id + "/credentials" }

// Config is what a driver opens a Backend with.
type Config struct {
	Endpoint     string
	Options      map[string]string
	Credentials  map[string]hcp.Secret
	Installation string
	Clock        clock.Clock
	// Seed returns the installation's key from which the secrets of S3 keys and the keys of backups are derived.
	Seed func(context.Context) ([]byte, error)
	// HasData reports whether the store says that the provider holds tenants' data. It is slow, and may be nil.
	HasData func(context.Context) (bool, error)
	// MayRun is false if the store says that a VM is off or gone. It may be nil.
	MayRun func(ctx context.Context, vm string) bool
}

// Driver is one kind of provider.
type Driver struct {
	Service Service
	// DevEndpoint is the endpoint with which hcpd --dev registers a simulated provider. It may be empty.
	DevEndpoint string
	// Open does not connect. It returns INVALID_REQUEST for an invalid endpoint, and for an invalid or unknown option
	// or credential.
	Open func(Config) (Backend, error)
}
