package services_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// newEdgeWorld has the load balancer orders with the route shop and a WAF policy.
func newEdgeWorld(t *testing.T) *pairWorld[balancer.Config] {
	w := newPairWorld(newPlayedWorld(t, services.All(), balancer.Service, edge.KindLoadBalancer), func(c balancer.Config) any {
		return balancer.Status{Settings: c.Digests()}
	})
	w.run("", "http-load-balancer create orders", body{"subnet": "db"})
	w.run("", "http-route create shop", body{"load_balancer": "orders"})
	w.run("", "waf-policy create shield", body{"load_balancer": "orders"})
	w.awaitConditions()
	return w
}

func TestAReapplyUndoesNoSettingOfALoadBalancerUnasked(t *testing.T) {
	t.Parallel()
	w := newEdgeWorld(t)
	w.run("", "http-route create admin", body{"load_balancer": "orders", "path": "/admin"})
	admin := w.row(edge.KindRoute, "admin").ID
	w.loseChange(func(_ *protocol.Network, c *balancer.Config) {
		delete(c.Routes, admin)
		c.Shield.Mode = balancer.Block
		c.Certificates = map[string]balancer.Certificate{"newer": {Chain: "chain", Key: "key"}}
	})
	expectRefusal := func(want string) {
		t.Helper()
		w.run("settings_differ", "http-load-balancer reapply orders", nil)
		if got := w.owner().LastJob.Error.Message; got != want {
			t.Errorf("the refusal is %q, want %q", got, want)
		}
	}
	expectRefusal("reapply would add route admin, change the WAF policy, remove certificate newer")

	w.run("members_ahead", "waf-policy update shield", body{"mode": "block"})
	routes, _ := services.All().Named(edge.KindRoute)
	if warnings, err := routes.WarnOfDelete(t.Context(), w.row(edge.KindRoute, "admin"), w.Store); err != nil || len(warnings) != 1 {
		t.Errorf("a delete that the members will not get has the warnings %q: %v", warnings, err)
	}
	w.run("members_ahead", "http-route delete admin", nil)
	expectRefusal("reapply would remove certificate newer")
	if len(w.configs["m1"].Certificates) != 1 {
		t.Fatal("a refused reapply has removed the certificate")
	}

	w.run("only_copy", "http-load-balancer reapply orders", body{"overwrite": true})
	w.run("only_copy", "http-load-balancer reapply orders", body{"overwrite": true, "drop_certificates": "other"})
	if len(w.configs["m1"].Certificates) != 1 {
		t.Fatal("overwrite has removed the only copy of a key")
	}

	w.run("", "http-load-balancer reapply orders", body{"overwrite": true, "drop_certificates": "newer"})
	w.awaitConditions()
	for member, c := range w.configs {
		if len(c.Routes) != 1 || c.Shield.Mode != balancer.Block || len(c.Certificates) != 0 {
			t.Errorf("%s has %+v", member, c)
		}
	}
}

func TestAReapplyDropsNoKeyThatTheMembersHaveNotReported(t *testing.T) {
	t.Parallel()
	w := newEdgeWorld(t)
	w.statusOf = func(balancer.Config) any { return balancer.Status{} }
	w.loseChange(func(_ *protocol.Network, c *balancer.Config) { c.Shield.Mode = balancer.Block })
	w.run("members_down", "http-load-balancer reapply orders", body{"overwrite": true})
	w.run("", "http-load-balancer reapply orders", body{"overwrite": true, "drop_certificates": "all"})
}

func TestAReapplyWidensNoAllowedRange(t *testing.T) {
	t.Parallel()
	w := newEdgeWorld(t)
	w.loseChange(func(n *protocol.Network, _ *balancer.Config) { n.AllowedCIDRs = []string{"192.0.2.0/24", "10.0.0.0/8"} })
	w.run("ranges_wider", "http-load-balancer reapply orders", body{"overwrite": true})
	w.run("members_ahead", "http-load-balancer update orders", body{"allowed_cidrs": []string{"10.0.0.0/7"}})
	w.run("ranges_wider", "http-load-balancer reapply orders", nil)

	narrower := []string{"10.1.0.0/16", "192.0.2.0/24"}
	w.run("members_ahead", "http-load-balancer update orders", body{"allowed_cidrs": narrower})
	w.run("", "http-load-balancer reapply orders", nil)
	for _, a := range w.agents {
		if got := a.document.Network.AllowedCIDRs; !slices.Equal(got, narrower) {
			t.Errorf("%s allows %v", a.Member, got)
		}
	}
}

func TestAPairThatIsLostAfterARestoreIsReplacedOnlyAfterAReapply(t *testing.T) {
	t.Parallel()
	w := newEdgeWorld(t)
	w.loseChange(func(_ *protocol.Network, c *balancer.Config) { c.Shield.Mode = balancer.Block })
	for _, vm := range w.hypervisor().Machines {
		w.outOfBand(simapi.OOBRequest{Verb: "delete", VM: vm.Marker})
	}
	clear(w.configs)
	w.await("both members are lost", func() bool {
		b, _ := kind.Decode[edge.Spec, edge.Status](w.owner())
		return b.Status.Members[0].Health == "lost" && b.Status.Members[1].Health == "lost"
	})
	w.run("settings_differ", "http-load-balancer reapply orders", nil)
	w.run("", "http-load-balancer reapply orders", body{"overwrite": true})
	w.awaitConditions()
	if len(w.configs["m1"].Routes) != 1 || len(w.configs["m2"].Routes) != 1 {
		t.Errorf("the new members have %+v", w.configs)
	}
}

func TestEdgeJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	for _, k := range edge.Kinds() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, services.All(), k.Name, nil, withSimulatedServices)
		})
	}
}
