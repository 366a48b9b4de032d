package web

import (
	"os"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) {
	// Debian has ovsdb-server in a directory that only root has on PATH.
	if err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin"); err != nil {
		panic(err)
	}
	os.Exit(harness.Main(m))
}

func TestConsole(t *testing.T) {
	NeedBrowser(t)

	t.Run("direct", func(t *testing.T) {
		ovn := startOVN(t)
		issuer, providers := PlanProvider(t)
		w := harness.Start(t, harness.Options{Env: map[string]string{
			"HCP_IDENTITY_PROVIDERS": providers,
			"HCP_LOG__LEVEL":         "info",
			"HCP_IMAGES__NETWORKS":   "127.0.0.1/32", // A spec imports an image from its own server.
		}})
		Run(t, "direct", Installation{
			URL:      w.Ready.URL,
			Token:    w.Ready.Token,
			OpsToken: w.Ready.OpsToken,
			SimURL:   w.Ready.SimURL,
			Issuer:   issuer,
			OVN:      ovn,
		})
	})

	t.Run("gateway", func(t *testing.T) {
		ovn := startOVN(t)
		issuer, providers := PlanProvider(t)
		g := harness.StartGateway(t, harness.GatewayOptions{IdentityProviders: providers})
		Run(t, "gateway", Installation{
			URL:      g.URL,
			Token:    g.Ready.Token,
			OpsToken: g.Ready.OpsToken,
			SimURL:   g.Ready.SimURL,
			CAFile:   g.Certificate.CertFile,
			Issuer:   issuer,
			OVN:      ovn,
		})
	})
}

// startOVN starts OVN's databases, and registers a gateway chassis that does not run.
func startOVN(t *testing.T) *OVN {
	ovn := ovntest.Start(t)
	ovn.SBCtl(strings.Fields("chassis-add gw geneve 127.0.0.1 -- set Chassis gw other_config:ovn-bridge-mappings=public:br-public")...)
	return &OVN{Northbound: ovn.Northbound, Southbound: ovn.Southbound}
}
