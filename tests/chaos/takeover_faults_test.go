package chaos

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// CP12: a cluster that was taken over must keep one owner when its nodes freeze, die or are downgraded.
func TestTakenOverClusterKeepsOneOwner(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: harness.NATSByRoutes, Apart: true, FirstRelease: true,
		Env: map[string]string{"HCP_TAKEOVER__DELAY": "1s", "HCP_TAKEOVER__HOLD_DOWN": "1h", "HCP_PROVIDER__CALL_TIMEOUT": "3s"}})
	restart := func(n *harness.Node) {
		must(t, n.Terminate(takeoverBound))
		must(t, n.Start())
	}
	for _, n := range p.Nodes {
		n.Upgrade()
		restart(n)
	}
	sim := p.Sims[0]
	home := p.Node(awaitStatus(t, p.Nodes[0], "all is well", isHealthy).Clusters[0].Owner)
	// awaitSuccessor waits until a node other than former has taken the cluster over.
	awaitSuccessor := func(former string) *harness.Node {
		t.Helper()
		return p.Node(awaitStatus(t, home, "another node takes over", func(s v1.SystemStatus) bool {
			c := s.Clusters[0]
			return c.Override != nil && c.Override.Node == c.Holder && c.Holder != former && c.Reachability.Reachable
		}).Clusters[0].Holder)
	}
	sim.Host.Cut(home.Host)
	first := awaitSuccessor("")

	t.Log("The new owner freezes, and resumes after the third node has taken over.")
	must(t, first.Freeze())
	second := awaitSuccessor(first.Name)
	must(t, first.Thaw())
	p.AwaitMembers(3)
	first.P.Made(t, "after-thaw")

	t.Log("The next owner is killed and restarts.")
	second.Kill()
	awaitSuccessor(second.Name)
	must(t, second.Start())
	p.AwaitMembers(3)
	second.P.Made(t, "after-kill")

	t.Log("A node of the first release joins. It sends requests to the default owner, so the override must end.")
	sim.Host.Mend(home.Host)
	second.Downgrade()
	restart(second)
	awaitStatus(t, home, "the default owner has the cluster", func(s v1.SystemStatus) bool {
		return s.Clusters[0].Override == nil && s.Clusters[0].Holder == home.Name
	})
	for _, n := range p.Nodes {
		n.P.Made(t, "via-"+n.Name)
	}
	second.Upgrade()
	restart(second)
	awaitStatus(t, home, "all is well", isHealthy)
}
