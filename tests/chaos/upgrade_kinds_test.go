package chaos

import (
	"net/http"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"

func createSSHKey(n *harness.Node, phase string) harness.Response {
	return n.P.Post("/ssh-keys", "", map[string]any{"name": phase + "-" + n.Name, "public_key": publicKey})
}

// checkMixedReleases checks the API while only some nodes are upgraded. phase makes the names of its VMs unique.
func checkMixedReleases(t *testing.T, p *harness.ControlPlane, opt harness.PlaneOptions, phase string, upgraded ...*harness.Node) {
	t.Helper()
	if opt.FirstRelease {
		for _, n := range upgraded {
			if r := createSSHKey(n, phase); r.Reason() != "upgrade_incomplete" {
				t.Errorf("%s: an SSH key at %s: %s", phase, n.Name, r)
			}
		}
	} else {
		checkKindsAreOn(t, p, phase)
	}
	// Each node submits bulk operations for a cluster of every node, and the next node reads their results.
	for i, n := range p.Nodes {
		reader := p.Nodes[(i+1)%len(p.Nodes)]
		var creates []hcp.BulkID
		for _, sim := range p.Sims {
			name := phase + "-" + n.Name + "-" + sim.Zone
			creates = append(creates, submitBulk(t, n, "create", name, map[string]any{"count": 2, "vm": harness.VMSpec(name, harness.With("zone", sim.Zone))}))
		}
		var created v1.PickVMs
		for _, id := range creates {
			for _, item := range awaitBulk(t, reader, id).Items {
				created.VMs = append(created.VMs, string(item.VM))
			}
		}
		if len(created.VMs) != 2*len(p.Sims) {
			t.Fatalf("%s: %s created the VMs %v", phase, n.Name, created.VMs)
		}
		awaitBulk(t, reader, submitBulk(t, n, "delete", phase+"-"+n.Name, created))
	}
}

func submitBulk(t *testing.T, n *harness.Node, verb, key string, body any) hcp.BulkID {
	t.Helper()
	var bulk v1.Bulk
	if r := n.P.Post("/bulk/"+verb, key, body); r.Status != http.StatusAccepted || r.Into(&bulk) != nil {
		t.Fatalf("bulk %s at %s: %s", verb, n.Name, r)
	}
	return bulk.ID
}

func awaitBulk(t *testing.T, n *harness.Node, id hcp.BulkID) (bulk v1.Bulk) {
	t.Helper()
	if r := n.P.Get("/bulk/" + string(id) + "/wait?timeout=60s"); r.Into(&bulk) != nil || bulk.State != hcp.BulkSucceeded {
		t.Fatalf("the result of a bulk operation at %s: %s", n.Name, r)
	}
	return bulk
}

// checkKindsAreOn creates an SSH key at each node and reads it at the next one.
func checkKindsAreOn(t *testing.T, p *harness.ControlPlane, phase string) {
	t.Helper()
	for i, n := range p.Nodes {
		harness.Eventually(t, jobBound, n.Name+" accepts SSH keys", func() string {
			r := createSSHKey(n, phase)
			if r.Reason() == "upgrade_incomplete" {
				return r.String()
			}
			if r.Status != http.StatusCreated {
				t.Fatalf("an SSH key at %s: %s", n.Name, r)
			}
			return ""
		})
		if r := p.Nodes[(i+1)%len(p.Nodes)].P.Get("/ssh-keys/" + phase + "-" + n.Name); r.Status != http.StatusOK {
			t.Errorf("the SSH key that %s stored: %s", n.Name, r)
		}
	}
}
