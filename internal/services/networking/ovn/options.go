package ovn

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// insecureOption is the only way to reach another machine without TLS.
const insecureOption = "INSECURE_ALLOW_PLAIN_TCP"

// settings are all that the translation depends on, besides the object.
type settings struct {
	network.Settings
	installation             string
	publicNetwork            string
	publicVLAN               int // 0: untagged
	publicMTU                int
	gatewayChassis           []string
	vlanNetwork, vlanChassis string
}

// plainName matches the name of a chassis or physical network. Bridge mappings reserve the comma and the colon.
var plainName = regexp.MustCompile(`^[\w.-]{1,253}$`)

func invalidOption(name, problem string) error {
	return hcp.InvalidField("/options/"+name, "invalid_option", fmt.Sprintf("the option %s %s", name, problem))
}

func settingsOf(c backend.Config) (s settings, err error) {
	known := []string{"southbound", "mtu", "dns_servers", "public_network", "public_vlan", "public_mtu", "gateway_chassis",
		"vlan_network", "vlan_chassis", "tls_server_name", insecureOption, network.OptionDenied, network.OptionAllowed}
	if err = c.RefuseUnknown(known, []string{"ca", "cert", "key"}); err != nil {
		return s, err
	}
	o := c.Options
	s = settings{installation: c.Installation, publicNetwork: o["public_network"], vlanNetwork: o["vlan_network"], vlanChassis: o["vlan_chassis"]}
	for _, name := range []string{"public_network", "vlan_network", "vlan_chassis"} {
		if o[name] != "" && !plainName.MatchString(o[name]) {
			return s, invalidOption(name, "must be one name of letters, digits, dots, hyphens and underscores")
		}
	}
	if o["gateway_chassis"] != "" {
		for name := range strings.SplitSeq(o["gateway_chassis"], ",") {
			if name = strings.TrimSpace(name); !plainName.MatchString(name) || slices.Contains(s.gatewayChassis, name) {
				return s, invalidOption("gateway_chassis", "must be different chassis names, separated by commas")
			}
			s.gatewayChassis = append(s.gatewayChassis, name)
		}
	}
	if o["public_vlan"] != "" {
		if s.publicVLAN, err = strconv.Atoi(o["public_vlan"]); err != nil || s.publicVLAN < 1 || s.publicVLAN > 4094 {
			return s, invalidOption("public_vlan", "must be a number from 1 to 4094")
		}
	}
	if s.publicMTU, err = strconv.Atoi(cmp.Or(o["public_mtu"], "1500")); err != nil || s.publicMTU < 1280 || s.publicMTU > 9000 {
		return s, invalidOption("public_mtu", "must be a number from 1280 to 9000")
	}
	s.Settings, err = network.SettingsOf(o)
	return s, err
}

// databasesOf returns a southbound configuration without endpoints if that option is not set.
func databasesOf(c backend.Config) (north, south ovsdb.Config, err error) {
	north, south = ovsdb.Config{Database: "OVN_Northbound", Clock: c.Clock}, ovsdb.Config{Database: "OVN_Southbound", Clock: c.Clock}
	if north.Endpoints, err = ovsdb.ParseEndpoints(c.Endpoint); err != nil {
		return north, south, hcp.InvalidField("/endpoint", "invalid_endpoint", "the endpoint is invalid: "+err.Error())
	}
	if list := c.Options["southbound"]; list != "" {
		if south.Endpoints, err = ovsdb.ParseEndpoints(list); err != nil {
			return north, south, invalidOption("southbound", "is invalid: "+err.Error())
		}
	}
	insecure, isInsecure := c.Options[insecureOption]
	if isInsecure && insecure != "yes" {
		return north, south, invalidOption(insecureOption, `must be "yes", or be left out`)
	}
	if !isInsecure {
		problem := "uses plain TCP to another machine; use ssl:HOST:PORT, or set the option " + insecureOption + "=yes"
		if slices.ContainsFunc(north.Endpoints, ovsdb.Endpoint.IsExposed) {
			return north, south, hcp.InvalidField("/endpoint", "invalid_endpoint", "the endpoint "+problem)
		}
		if slices.ContainsFunc(south.Endpoints, ovsdb.Endpoint.IsExposed) {
			return north, south, invalidOption("southbound", problem)
		}
	}
	usesTLS := slices.ContainsFunc(slices.Concat(north.Endpoints, south.Endpoints), func(e ovsdb.Endpoint) bool { return e.Scheme == "ssl" })
	if usesTLS || len(c.Credentials) > 0 {
		north.TLS, err = tlsOf(c)
		south.TLS = north.TLS
	}
	return north, south, err
}

func tlsOf(c backend.Config) (t ovsdb.TLS, err error) {
	t = ovsdb.TLS{Roots: x509.NewCertPool(), ServerName: c.Options["tls_server_name"]}
	if !t.Roots.AppendCertsFromPEM([]byte(c.Credentials["ca"].Reveal())) {
		return t, hcp.InvalidField("/credentials/ca", "invalid_credential", "TLS needs the credential ca, the PEM certificate of the CA that signed the database servers' certificates")
	}
	if t.Certificate, err = tls.X509KeyPair([]byte(c.Credentials["cert"].Reveal()), []byte(c.Credentials["key"].Reveal())); err != nil {
		return t, hcp.InvalidField("/credentials/cert", "invalid_credential", "TLS needs the credentials cert and key, a PEM client certificate and its unencrypted private key")
	}
	return t, nil
}
