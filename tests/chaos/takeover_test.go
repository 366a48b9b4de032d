package chaos

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

const takeoverBound = 2 * time.Minute

// CP12: when only the owner could not reach a hypervisor, no other node took over, the jobs failed
// at their deadline, and the status named no node.
func TestTakeoverWhenOnlyTheOwnerIsCutOff(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: harness.NATSByRoutes, Apart: true, Env: map[string]string{
		"HCP_TAKEOVER__DELAY": "1s", "HCP_TAKEOVER__HOLD_DOWN": "4s", "HCP_PROVIDER__CALL_TIMEOUT": "3s"}})
	sim := p.Sims[0]
	home := p.Node(awaitStatus(t, p.Nodes[0], "all is well", isHealthy).Clusters[0].Owner)
	others := slices.DeleteFunc(slices.Clone(p.Nodes), func(n *harness.Node) bool { return n == home })
	home.P.Made(t, "before")

	t.Log("No node reaches the hypervisor, so nothing moves.")
	sim.Host.Cut(others[0].Host, others[1].Host, home.Host)
	harness.Eventually(t, takeoverBound, "the other nodes have probed twice", func() string {
		if home.Said("no other node reaches it") < 2 {
			return "they have not"
		}
		return ""
	})
	awaitStatus(t, others[0], "the status names the owner", says("cluster_unreachable", "unreachable from node "+home.Name))
	sim.Host.Mend(home.Host, others[0].Host, others[1].Host)
	if s := awaitStatus(t, home, "the hypervisor is back", isHealthy); s.Clusters[0].Owner != home.Name || home.Said("is taking over") > 0 {
		t.Fatalf("the cluster moved: %+v", s.Clusters[0])
	}

	t.Log("The owner is cut off while a create waits for its response and an image is copied.")
	must(t, sim.Control.Hang(t.Context(), simapi.OpClone, 1))
	inFlight := others[0].P.Create(t, "in-flight")
	harness.Eventually(t, takeoverBound, "the clone has reached the hypervisor", func() string {
		if count, err := sim.Control.Count(t.Context(), simapi.OpClone); err != nil || count.Calls < 2 {
			return fmt.Sprint(count, err)
		}
		return ""
	})
	sim.Host.Cut(home.Host)
	_, err := sim.Control.Release(t.Context(), simapi.OpClone)
	must(t, err)
	uploadImage(t, others[1], sim.Cluster, "copied")
	taken := awaitStatus(t, home, "another node takes over", says("cluster_taken_over", "because node "+home.Name+" could not reach it"))
	successor := p.Node(taken.Clusters[0].Override.Node)
	for _, n := range p.Nodes {
		awaitStatus(t, n, "every node shows the new owner", func(s v1.SystemStatus) bool {
			return s.Clusters[0].Owner == successor.Name && s.Clusters[0].Holder == successor.Name && s.Health == v1.HealthWarning
		})
	}
	members, err := p.Members()
	must(t, err)
	for _, m := range members {
		if slices.Contains(m.Clusters, sim.Cluster) != (m.Name == successor.Name) || slices.Contains(m.UnreachableClusters, sim.Cluster) != (m.Name == home.Name) {
			t.Errorf("node %s owns %v and cannot reach %v", m.Name, m.Clusters, m.UnreachableClusters)
		}
	}
	home.P.Succeeds(t, inFlight.JobID, takeoverBound)
	harness.Eventually(t, takeoverBound, "the image copy finishes on the new owner", func() string {
		var image v1.OpsImage
		if r := home.Ops.Get("/v1/ops/images/copied"); r.Into(&image) != nil || len(image.Copies) != 1 || image.Copies[0].State != hcp.CopyReady {
			return r.String()
		}
		return ""
	})
	useConsole(t, p, home, "in-flight")

	t.Log("The override outlasts a restart of the default owner.")
	backup := filepath.Join(p.Dir, "taken-over.backup")
	_, err = p.Backup("create", backup)
	must(t, err)
	must(t, home.Terminate(takeoverBound))
	must(t, home.Start())
	home.P.Made(t, "after-restart")
	if n := home.Said("is taking over"); n != 1 {
		t.Errorf("%d takeovers were logged, want 1", n)
	}

	t.Log("The cluster returns when the path is repaired.")
	sim.Host.Mend(home.Host)
	awaitStatus(t, successor, "the cluster returns", func(s v1.SystemStatus) bool { return isHealthy(s) && s.Clusters[0].Holder == home.Name })
	deleted := harness.Accepted(t, successor.P.Delete("/vms/after-restart"))
	successor.P.Succeeds(t, deleted.JobID, takeoverBound)
	p.CheckRest(takeoverBound)

	t.Log("The override in a restored backup names no member, so it does not apply.")
	for _, n := range p.Nodes {
		must(t, n.Terminate(takeoverBound))
	}
	p.MoveStore()
	_, err = p.Backup("restore", backup)
	must(t, err)
	for _, n := range p.Nodes {
		must(t, n.Start())
	}
	awaitStatus(t, successor, "the default owner has the cluster", func(s v1.SystemStatus) bool {
		return s.Clusters[0].Holder == home.Name && s.Clusters[0].Override == nil
	})
	for _, n := range p.Nodes { // The final checks do not apply to a store that went back in time.
		must(t, n.Terminate(takeoverBound))
	}
}

func isHealthy(s v1.SystemStatus) bool { return len(problems(s)) == 0 }

// problems accepts that nothing prepares for the loss of the machine, which the nodes without --dev report.
func problems(s v1.SystemStatus) []v1.Attention {
	return slices.DeleteFunc(slices.Clone(s.Attention), func(a v1.Attention) bool {
		return slices.Contains([]string{"hcp_backup_missing", "hcp_backup_only_local", "master_key_not_exported"}, a.Reason)
	})
}

func says(reason, text string) func(v1.SystemStatus) bool {
	return func(s v1.SystemStatus) bool {
		return slices.ContainsFunc(s.Attention, func(a v1.Attention) bool { return a.Reason == reason && strings.Contains(a.Message, text) })
	}
}

func awaitStatus(t *testing.T, n *harness.Node, what string, is func(v1.SystemStatus) bool) (s v1.SystemStatus) {
	t.Helper()
	harness.Eventually(t, takeoverBound, what, func() string {
		s = v1.SystemStatus{}
		if r := n.Ops.Get("/v1/ops/system"); r.Status != http.StatusOK || r.Into(&s) != nil || !is(s) {
			return r.String()
		}
		return ""
	})
	return s
}

func uploadImage(t *testing.T, n *harness.Node, cluster, name string) {
	t.Helper()
	content := make([]byte, 1<<20)
	copy(content[510:], "\x55\xaa") // A boot sector marks a raw disk.
	r := n.Ops.Post("/v1/ops/images", name, map[string]any{"name": name, "version": "1", "firmware": hcp.FirmwareBIOS,
		"sha256": fmt.Sprintf("%x", sha256.Sum256(content)), "size_bytes": len(content), "clusters": []string{cluster}})
	if r.Status/100 == 2 {
		r = n.Ops.Do(t.Context(), harness.Request{Method: http.MethodPut, Path: "/v1/ops/images/" + name + "/file?offset=0",
			Body: content, Header: map[string]string{"Content-Type": "application/octet-stream"}})
	}
	if r.Status/100 != 2 {
		t.Fatal(r)
	}
}

func useConsole(t *testing.T, p *harness.ControlPlane, at *harness.Node, vm string) {
	t.Helper()
	c, err := client.New(at.URL, p.Ready.Token, client.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: at.Host.Dial, DisableKeepAlives: true}}))
	must(t, err)
	project := c.Project(p.Ready.Project)
	session, err := project.OpenConsole(t.Context(), vm, hcp.ConsoleSerial)
	must(t, err)
	conn, err := project.DialConsole(t.Context(), session)
	must(t, err)
	defer func() { _ = conn.Close() }()
	if !reads(conn, "simulated VM: your input is echoed back\r\n") {
		t.Error("the console shows no greeting")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
