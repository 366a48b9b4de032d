package manifest

import (
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

// canonicalize rewrites the document's names and IP addresses in the form that the server stores,
// so that the planner can compare them as text.
func (d *Document) canonicalize() error {
	names := []*string{&d.Meta.Project}
	switch spec := d.Spec.(type) {
	case *VM:
		names = append(names, &spec.Image, &spec.Flavor, &spec.Zone, &spec.PlacementGroup)
		for i := range spec.Networks {
			names = append(names, &spec.Networks[i])
		}
		for i := range spec.SecurityGroups {
			names = append(names, &spec.SecurityGroups[i])
		}
		for i := range spec.Volumes {
			names = append(names, &spec.Volumes[i].Name)
		}
		if err := rekey("addresses", spec.Addresses); err != nil {
			return err
		}
		for network, ip := range spec.Addresses {
			if spec.Addresses[network] = canonical.IP(ip); ip == "" {
				delete(spec.Addresses, network) // The server reads an empty address as none.
			}
		}
	case *Volume:
		names = append(names, &spec.VM)
	case *IndependentVolume:
		names = append(names, &spec.Zone, &spec.NearVM, &spec.FromVolume, &spec.FromSnapshot, &spec.FromBackup, &spec.Key)
	case *VolumeAttachment:
		names = append(names, &spec.VM)
	case *Project:
		names = append(names, &spec.Org)
	case *RoleBinding:
		names = append(names, &spec.Project, &spec.Org)
	case *Zone:
		for i := range spec.Members {
			names = append(names, &spec.Members[i].Cluster)
		}
	case *Network:
		names = append(names, &spec.Zone)
		*spec = spec.withCanonicalIPs()
		if err := rekey("clusters", spec.Clusters); err != nil {
			return err
		}
	}
	for _, name := range names {
		*name = norm.NFC.String(*name)
	}
	return nil
}

// rekey normalizes the keys of a map in place.
func rekey(field string, m map[string]string) error {
	for key, value := range m {
		name := norm.NFC.String(key)
		if name == key {
			continue
		}
		if _, twice := m[name]; twice {
			return hcp.Errorf(hcp.CodeInvalidRequest, "bad_document", "spec.%s has the key %s in two Unicode spellings; remove one", field, name)
		}
		delete(m, key)
		m[name] = value
	}
	return nil
}

func (n Network) withCanonicalIPs() Network {
	servers := n.DNS
	n.CIDR, n.Gateway, n.DNS = canonical.IP(n.CIDR), canonical.IP(n.Gateway), nil
	for _, ip := range servers {
		n.DNS = append(n.DNS, canonical.IP(ip))
	}
	return n
}
