// Package dns is the object of a DNS provider, and the syntax of names and record data. It knows no provider.
// Start reading at Zone.
package dns

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// IDPrefix begins the ID of every zone. 32 hexadecimal digits follow it.
const IDPrefix = "dnszone_"

// Zone is a whole zone, except for the SOA and NS records of its apex, which the provider adds. All names are in the
// form that ParseName returns.
type Zone struct {
	ID     string
	Domain string
	Sets   []RecordSet
	// Children are the zones directly below this one on the same provider, which it delegates to its own name servers.
	Children []string
}

// RecordSet is the records of one name and type.
type RecordSet struct {
	Name string // fully qualified
	Type string
	TTL  int
	Data []string // not empty, and as ParseValues returns it
}

// ObjectID implements backend.Object.
func (z Zone) ObjectID() string { return z.ID }

// Needs implements backend.Object.
func (Zone) Needs() []string { return nil }

// Permission names a record set whatever its values, so that one that was only changed after a backup stays published.
func (s RecordSet) Permission() string { return s.Type + " record " + s.Name }

// Permissions implements backend.Permitting. A record that was deleted after a backup may point to an address that is now
// somebody else's.
func (z Zone) Permissions() (all []string) {
	for _, s := range z.Sets {
		all = append(all, s.Permission())
	}
	return all
}

// Without implements backend.Permitting.
func (z Zone) Without(permissions []string) backend.Object {
	sets := z.Sets
	z.Sets = nil
	for _, s := range sets {
		if !slices.Contains(permissions, s.Permission()) {
			z.Sets = append(z.Sets, s)
		}
	}
	return z
}

// DomainTaken is the error for a domain that overlaps a zone of another project, another installation or the
// operator. It is the same for all of them.
func DomainTaken() error {
	const reason, message = "domain_taken", "the domain is not available, because it, a parent domain or a subdomain is already in use"
	e := hcp.Errorf(hcp.CodeConflict, reason, message).WithHint("choose another domain, or ask the operator if you own this one")
	e.Fields = []hcp.FieldError{{Pointer: "/domain", Reason: reason, Detail: message}}
	return e
}
