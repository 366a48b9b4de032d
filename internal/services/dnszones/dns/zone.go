// Package dns is the object of a DNS provider, and the syntax of names and record data. It knows no provider.
// Start reading at Zone.
package dns

import "github.com/lotuscloud/hcp/domain/hcp"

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

// DomainTaken is the error for a domain that overlaps a zone of another project, another installation or the
// operator. It is the same for all of them.
func DomainTaken() error {
	const reason, message = "domain_taken", "the domain is not available, because it, a parent domain or a subdomain is already in use"
	e := hcp.Errorf(hcp.CodeConflict, reason, message).WithHint("choose another domain, or ask the operator if you own this one")
	e.Fields = []hcp.FieldError{{Pointer: "/domain", Reason: reason, Detail: message}}
	return e
}
