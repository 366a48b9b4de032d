package ovn

import (
	"context"
	"net/netip"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Addresses implements network.AddressLister. It leaves out the ports on VLANs, whose rows do not name their subnet.
func (p *provider) Addresses(ctx context.Context) (all []network.AddressUse, _ error) {
	have, err := p.readAll(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range have.rows {
		subnet, words := "", []string{ovsdb.Get[string](r.columns, "external_ip")}
		if r.table == tableSwitchPort {
			if subnet = subnetOfPort(r); subnet == "" {
				continue
			}
			words = wordsOfPort(r.columns)
		}
		for _, word := range words {
			if ip, err := netip.ParseAddr(word); err == nil {
				all = append(all, network.AddressUse{Owner: r.owner, Subnet: subnet, Address: ip})
			}
		}
	}
	return all, nil
}

func subnetOfPort(port *stored) string {
	for _, parent := range port.parents {
		if parent.table == tableSwitch && parent.owner != port.owner {
			return parent.owner
		}
	}
	return ""
}

// wordsOfPort returns the IP addresses of a port among other words, such as its MAC address.
func wordsOfPort(columns ovsdb.Row) []string {
	virtual, _ := ovsdb.Get[dict](columns, "options")["virtual-ip"].(string)
	words := append(strings.Fields(ovsdb.Get[string](columns, "addresses")), virtual)
	for _, value := range ovsdb.Get[set](columns, "addresses") {
		text, _ := value.(string)
		words = append(words, strings.Fields(text)...)
	}
	return words
}
