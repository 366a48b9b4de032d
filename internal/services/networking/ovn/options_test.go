package ovn

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// Open does not connect, so none of these addresses is contacted.
func TestOpenValidates(t *testing.T) {
	for _, test := range []struct{ endpoint, option, want string }{
		{"unix:/nb.sock", "", ""},
		{"tcp:127.0.0.1:6641, tcp:[::1]:6641,tcp:localhost:6641", "", ""},
		{"tcp:192.0.2.1:6641", insecureOption + "=yes", ""},
		{"tcp:127.0.0.1:6641,tcp:192.0.2.1:6641", "", insecureOption},
		{"tcp:192.0.2.1:6641", insecureOption + "=no", `must be "yes"`},
		{"unix:/nb.sock", "southbound=tcp:ovn.example:6642", insecureOption},
		{"ssl:ovn.example:6641", "", "credential ca"},
		{"", "", "expected ssl:HOST:PORT"},
		{"https://ovn.example", "", "expected ssl:HOST:PORT"},
		{"tcp:127.0.0.1", "", "expected ssl:HOST:PORT"},
		{"tcp:127.0.0.1:65536", "", "expected ssl:HOST:PORT"},
		{"unix:nb.sock", "", "expected ssl:HOST:PORT"},
		{"unix:/nb.sock,", "", "expected ssl:HOST:PORT"},
		{"unix:/nb.sock", "public_vlan=4095", "from 1 to 4094"},
		{"unix:/nb.sock", "gateway_chassis=a,a", "different chassis"},
		{"unix:/nb.sock", "vlan_chassis=a,b", "one name"},
		{"unix:/nb.sock", "public_mtu=jumbo", "public_mtu must be a number"},
		{"unix:/nb.sock", "mtu=100", "mtu"},
	} {
		t.Run(test.endpoint+" "+test.option, func(t *testing.T) {
			config := backend.Config{Endpoint: test.endpoint}
			if key, value, has := strings.Cut(test.option, "="); has {
				config.Options = map[string]string{key: value}
			}
			if test.want == "" {
				openProvider(t, config)
				return
			}
			_, err := Driver().Open(config)
			expectError(t, err, hcp.CodeInvalidRequest, test.want)
		})
	}
}

func TestObjectsThatCannotWorkAreRefused(t *testing.T) {
	uplinks := []network.Uplink{{Address: cidr("192.0.2.10/24"), Gateway: ip("192.0.2.1")}}
	full := settings{publicNetwork: "trunk", publicVLAN: 7, gatewayChassis: []string{"gw"}, vlanNetwork: "trunk", vlanChassis: "gw"}
	for _, test := range []struct {
		settings settings
		object   backend.Object
		code     hcp.Code
		want     string
	}{
		{settings{}, network.VPC{Uplinks: uplinks}, hcp.CodeFeatureNotSupported, "public_network and gateway_chassis"},
		{settings{}, network.Subnet{VLAN: 7}, hcp.CodeFeatureNotSupported, "vlan_network and vlan_chassis"},
		{full, network.Subnet{VLAN: 7}, hcp.CodeFeatureNotSupported, "another VLAN"},
		{full, network.VPC{CIDRs: cidrs("192.0.0.0/16"), Uplinks: uplinks}, hcp.CodeConflict, "overlaps the public network"},
		{full, network.SecurityGroup{Rules: []network.Rule{{Protocol: "any"}}}, hcp.CodeInternal, "invalid rule"},
		{full, network.SecurityGroup{Rules: []network.Rule{{Protocol: "smtp", Group: "sg_a"}}}, hcp.CodeInternal, "invalid rule"},
	} {
		_, err := translate(test.settings, test.object)
		expectError(t, err, test.code, test.want)
	}
}

func TestGatewaysAreSpreadAndStable(t *testing.T) {
	three, two := settings{gatewayChassis: []string{"a", "b", "c"}}, settings{gatewayChassis: []string{"b", "a"}}
	active := map[string]int{}
	for i := range 300 {
		vpc := fmt.Sprint("vpc_", i)
		order := three.gatewaysOf(vpc)
		active[order[0]]++
		if rest := slices.DeleteFunc(order, func(c string) bool { return c == "c" }); !slices.Equal(rest, two.gatewaysOf(vpc)) {
			t.Fatalf("removing c reorders the other gateways of %s", vpc)
		}
	}
	if min(active["a"], active["b"], active["c"]) < 70 {
		t.Errorf("the active gateways of 300 VPCs are %v", active)
	}
}
