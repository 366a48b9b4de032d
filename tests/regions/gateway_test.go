package regions

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestNoFailureSpreadsBetweenRegions(t *testing.T) {
	g := harness.StartGlobalGateway(t)
	home := g.Planes[0].Ready
	as := func(region, token string) user {
		return user{t: t, server: g.URL + "/" + region, token: token, caFile: g.Certificate.CertFile, on: g.Users}
	}
	faults := map[string]func(*harness.ControlPlane) (repair func()){
		"kill": func(p *harness.ControlPlane) func() {
			for _, n := range p.Nodes {
				n.Kill()
			}
			return func() {
				for _, n := range p.Nodes {
					ok(t, n.Start())
				}
				p.AwaitMembers(len(p.Nodes))
			}
		},
		"cut": func(p *harness.ControlPlane) func() {
			g.Host.Cut(p.Nodes[0].Host, p.Nodes[1].Host)
			return func() { g.Host.Mend(p.Nodes[0].Host, p.Nodes[1].Host) }
		},
	}
	for name, inject := range faults {
		for i, lost := range g.Regions {
			round := name + "-" + lost.Name
			others := slices.Delete(slices.Clone(g.Regions), i, i+1)
			stop := serveTenants(t, g, others, round)
			repair := inject(g.Planes[i])
			for _, r := range others {
				as(r.Name, home.Token).until("region list -o csv --columns name,health", lost.Name+",unreachable")
			}
			// A user who knows only the lost region still finds the others.
			as(lost.Name, home.Token).does("vm list -p demo --in-region " + others[0].Name)
			if r := g.Client("", home.Token, "").Get("/v1/regions"); r.Status != http.StatusOK {
				t.Errorf("%s: the gateway does not list the regions: %s", round, r)
			}
			as(others[0].Name, home.Token).fails("vm list -p demo --all-regions", "it lacks these regions: "+lost.Name)
			repair()
			harness.AwaitRegions(t, g.Regions...)
			stop()
		}
	}

	repair := faults["cut"](g.Planes[2])
	as("eu", home.OpsToken).does("user update other@local --disabled --reason left")
	as("us", home.OtherToken).until("vm list -p other", "disabled")
	repair()
	as("ap", home.OtherToken).until("vm list -p other", "disabled")
}

// serveTenants creates, reads and deletes VMs in the regions until stop is called, and repeats no request. It uses a token
// of the home region.
func serveTenants(t *testing.T, g *harness.GlobalGateway, regions []harness.Region, round string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var tenants sync.WaitGroup
	for _, r := range regions {
		c := g.Client(r.Name, g.Planes[0].Ready.Token, "demo")
		tenants.Go(func() {
			lives := 0
			for ; lives == 0 || ctx.Err() == nil; lives++ {
				if why := live(c, fmt.Sprint(round, "-", lives)); why != "" {
					t.Errorf("%s: a request failed in region %s: %s", round, r.Name, why)
					return
				}
			}
			t.Logf("%s: region %s created and deleted %d VMs", round, r.Name, lives)
		})
	}
	stop = func() {
		cancel()
		tenants.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func live(c *harness.Client, name string) (why string) {
	for _, change := range []func() harness.Response{
		func() harness.Response { return c.Post("/vms", name, harness.VMSpec(name)) },
		func() harness.Response { return c.Delete("/vms/" + name) },
	} {
		var accepted hcp.AcceptedView
		if r := change(); r.Status != http.StatusAccepted || r.Into(&accepted) != nil {
			return r.String()
		}
		var job hcp.JobView
		for !job.State.Final() {
			if r := c.Get("/jobs/" + string(accepted.JobID) + "/wait"); r.Status != http.StatusOK || r.Into(&job) != nil {
				return r.String()
			}
		}
		if job.State != hcp.JobSucceeded {
			return harness.DescribeJob(job)
		}
		var regions v1.Page[v1.Region]
		if r := c.Get("/v1/regions"); r.Into(&regions) != nil || len(regions.Items) != 3 {
			return r.String()
		}
	}
	return ""
}
