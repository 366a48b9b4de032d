// Package nfs is what hcpd and the gateways of a share exchange. It does no I/O. Start reading at Config.
package nfs

import (
	"errors"
	"net/netip"
	"regexp"
	"slices"
)

const (
	// Service names the role and the image.
	Service = "shares"
	// Port is that of NFS.
	Port = 2049
	// Export is the one entry in the root that clients see.
	Export = "share"
	// LeaseObject is the RADOS object, in a share's namespace, that says which gateway serves.
	LeaseObject = "hcp_lease"
)

// Config is the role's part of a document.
type Config struct {
	// Active names the member that should take the address.
	Active  string  `json:"active,omitempty"`
	Backing Backing `json:"backing"`
	Rules   Rules   `json:"rules"`
	// IsClosed shuts all clients out, so that a share stays empty until it is deleted.
	IsClosed bool `json:"closed,omitempty"`
}

// Status is what a member reports.
type Status struct {
	Rules Rules `json:"rules"`
	// IsServing says that the export has answered the member's last probe.
	IsServing bool `json:"serving,omitempty"`
}

// Backing is a directory in CephFS, and the key that opens only that.
type Backing struct {
	Monitors   string `json:"monitors"`
	FileSystem string `json:"file_system"`
	Path       string `json:"path"`
	Pool       string `json:"pool"`
	Namespace  string `json:"namespace"`
	User       string `json:"user"`
	Key        string `json:"key"`
}

var plain = regexp.MustCompile(`^[\w.,:/+=\[\]-]+$`)

// Check refuses a value that would be more than text in a configuration file.
func (b Backing) Check() error {
	values := []string{b.Monitors, b.FileSystem, b.Path, b.Pool, b.Namespace, b.User, b.Key}
	if slices.ContainsFunc(values, func(v string) bool { return !plain.MatchString(v) }) {
		return errors.New("the settings of the file storage are incomplete, or have a character that is not allowed")
	}
	return nil
}

// Access is what a client may do. The zero value is everything.
type Access struct {
	IsReadOnly   bool `json:"read_only,omitempty"`
	SquashesRoot bool `json:"root_squash,omitempty"`
}

// Rule gives access to the clients in a range.
type Rule struct {
	CIDR netip.Prefix `json:"cidr"`
	Access
}

// Rules have no order. The one with the smallest range decides.
type Rules []Rule

// For returns the access of a client.
func (rules Rules) For(client netip.Addr) (access Access, isAllowed bool) {
	bits := -1
	for _, r := range rules {
		if r.CIDR.Contains(client) && r.CIDR.Bits() > bits {
			access, bits = r.Access, r.CIDR.Bits()
		}
	}
	return access, bits >= 0
}

// Exceed returns a client that may do more than under the other rules, if there is one.
func (rules Rules) Exceed(others Rules) (client netip.Addr, found bool) {
	for _, r := range slices.Concat(rules, others) {
		for _, client := range []netip.Addr{r.CIDR.Addr(), after(r.CIDR)} { // Access changes only at these.
			has, isAllowed := rules.For(client)
			had, wasAllowed := others.For(client)
			if isAllowed && (!wasAllowed || had.IsReadOnly && !has.IsReadOnly || had.SquashesRoot && !has.SquashesRoot) {
				return client, true
			}
		}
	}
	return netip.Addr{}, false
}

// after returns the address that follows a range, or zero.
func after(cidr netip.Prefix) netip.Addr {
	last := cidr.Addr().AsSlice()
	for bit := max(cidr.Bits(), 0); bit < len(last)*8; bit++ {
		last[bit/8] |= 0x80 >> (bit % 8)
	}
	ip, _ := netip.AddrFromSlice(last)
	return ip.Next()
}
