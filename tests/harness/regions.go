package harness

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// Region is an installation of hcpd --dev that is to be part of a cloud.
type Region struct {
	Name string
	v1.RegionAddresses
	Ops *Client
}

// Renames moves the organization and the projects of --dev out of the way of the home region's.
func (r Region) Renames() map[string]string {
	return map[string]string{"org/dev": "dev-" + r.Name, "project/demo": "demo-" + r.Name, "project/other": "other-" + r.Name}
}

// FormCloud makes the first region the home and joins the others. The tenants of each then use the home's projects.
func FormCloud(t testing.TB, regions ...Region) {
	t.Helper()
	must := func(r Response) Response {
		t.Helper()
		if !isOK(r) {
			t.Fatal(r)
		}
		return r
	}
	home := regions[0]
	for _, r := range regions {
		members := []v1.ZoneMember{{Cluster: clusterName(1), CPURatio: 16, MemoryRatio: 1}}
		must(r.Ops.Put("/v1/ops/zones/local", v1.PutZone{Name: "local", Region: r.Name, Members: members}))
		if r.Name == home.Name {
			must(r.Ops.Post("/v1/ops/region/init", "", v1.InitRegion{Name: r.Name, RegionAddresses: r.RegionAddresses}))
			continue
		}
		var invitation v1.RegionInvitation
		if err := must(home.Ops.Post("/v1/ops/region-invitations", "", v1.InviteRegion{Name: r.Name})).Into(&invitation); err != nil {
			t.Fatal(err)
		}
		join := v1.JoinRegion{Token: invitation.Token, RegionAddresses: r.RegionAddresses, Rename: r.Renames()}
		must(r.Ops.Post("/v1/ops/region/join", "", join))
	}
	AwaitRegions(t, regions...)
}

// AwaitRegions waits until each of the regions sees all of them healthy.
func AwaitRegions(t testing.TB, regions ...Region) {
	t.Helper()
	for _, r := range regions {
		Eventually(t, 2*time.Minute, "region "+r.Name+" sees the others healthy", func() string {
			var page v1.Page[v1.Region]
			got := r.Ops.Get("/v1/regions")
			_ = got.Into(&page) // The page is then empty.
			healthy := map[string]bool{}
			for _, seen := range page.Items {
				healthy[seen.Name] = seen.Health == v1.RegionHealthy
			}
			for _, other := range regions {
				if !healthy[other.Name] {
					return got.String()
				}
			}
			return ""
		})
	}
}

// GlobalGateway is nginx with deploy/nginx/hcp-regions.conf, in front of three regions that have formed a cloud. Each has
// PostgreSQL and two nodes in two zones. Every process has a network namespace of its own.
type GlobalGateway struct {
	URL         string // without the prefix of a region
	Certificate *Certificate
	Host        *Machine
	// Users is where clients run.
	Users   *Machine
	Regions []Region
	Planes  []*ControlPlane // in the order of Regions
}

// StartGlobalGateway starts all that. The regions reach each other through the gateway.
func StartGlobalGateway(t testing.TB) *GlobalGateway {
	t.Helper()
	testenv.NeedTools(t, nginxProgram)
	network := NewNetwork(t)
	g := &GlobalGateway{Certificate: network.NewCertificate(), Host: network.Add("gateway"), Users: network.Add("users")}
	address := g.Host.IP + ":8443"
	g.URL = "https://" + address
	replacements := map[string]string{"listen 443": "listen " + address}
	for i, name := range []string{"eu", "us", "ap"} {
		env := map[string]string{
			"HCP_API__PUBLIC_URL":  g.URL + "/" + name,
			"HCP_TRUSTED_PROXIES":  g.Host.IP,
			"HCP_REGIONS__CA_FILE": g.Certificate.CertFile,
		}
		p := StartPlane(t, PlaneOptions{OnNetwork: network, TLS: g.Certificate, Env: env})
		for j, n := range p.Nodes {
			replacements[fmt.Sprintf("192.0.2.%d%d:8443", i+1, j+1)] = strings.TrimPrefix(n.URL, "https://")
		}
		g.Regions, g.Planes = append(g.Regions, Region{Name: name, Ops: p.Nodes[0].Ops}), append(g.Planes, p)
	}
	runNginx(t, g.Host, shippedNginx(t, "hcp-regions.conf", t.TempDir(), g.Certificate, replacements), address)
	FormCloud(t, g.Regions...)
	return g
}

// Client returns a user who reaches a region through the gateway. project is empty for an operator.
func (g *GlobalGateway) Client(region, token, project string) *Client {
	c := newClient(g.Users, &callLog{}, g.Planes[0].Context, project != "")
	c.http.Transport.(*http.Transport).TLSClientConfig = g.Certificate.Trust()
	c.aim(strings.TrimSuffix(g.URL+"/"+region, "/"), token, project)
	return c
}
