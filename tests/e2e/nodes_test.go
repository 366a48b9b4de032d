package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// A04: two gateways raced with one key, and each made a VM, or one answered 500.
func TestA04_OneKeyAtTwoGatewaysMakesOneVM(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{})
	const rounds = 100
	vms := map[hcp.VMID]bool{}
	for i := range rounds {
		answers := make([]harness.Response, len(p.Nodes))
		create := func(n int) {
			answers[n] = p.Nodes[n].P.Post("/vms", name("key", i), harness.VMSpec(name("web", i), harness.With("power", "stopped")))
		}
		parallel(len(answers), create)
		a, b := harness.Accepted(t, answers[0]), harness.Accepted(t, answers[1])
		if a.ResourceID != b.ResourceID || a.JobID != b.JobID {
			t.Fatalf("round %d: %s made %s with %s, %s made %s with %s", i, p.Nodes[0].Name, a.ResourceID, a.JobID, p.Nodes[1].Name, b.ResourceID, b.JobID)
		}
		if first, second := replayed(answers[0]), replayed(answers[1]); first == second {
			t.Fatalf("round %d: one of both answers is a replay of the other: %v and %v", i, first, second)
		}
		vms[a.ResourceID] = true
	}
	list := allVMs(t, p.Nodes[1].P)
	if len(vms) != rounds || len(list) != rounds {
		t.Fatalf("%d VMs were accepted and %d are there, want %d", len(vms), len(list), rounds)
	}
}

func replayed(r harness.Response) bool { return r.Header.Get("Idempotent-Replayed") == "true" }

func allVMs(t *testing.T, c *harness.Client) []hcp.VMView {
	t.Helper()
	var page v1.Page[hcp.VMView]
	if r := c.Get("/vms?page_size=1000"); r.Status != http.StatusOK || r.Into(&page) != nil {
		t.Fatal(r)
	}
	return page.Items
}

// E03: parallel creates at two gateways each saw room under the quota and passed it.
func TestE03_ParallelCreatesAtTwoGatewaysNeverPassTheQuota(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{})
	const limit, creates = 10, 200
	if r := p.Nodes[0].Ops.Put("/v1/ops/quotas/project/"+p.Ready.Project, map[string]any{"limits": map[string]any{"vms": limit}}); r.Status != http.StatusOK {
		t.Fatalf("set the quota: %s", r)
	}
	answers := make([]harness.Response, creates)
	parallel(creates, func(i int) {
		answers[i] = p.Nodes[i%2].P.Post("/vms", name("key", i), harness.VMSpec(name("web", i)))
	})
	accepted, refused := 0, 0
	for _, r := range answers {
		switch {
		case r.Status == http.StatusAccepted:
			accepted++
		case r.Status == http.StatusTooManyRequests && r.Code() == hcp.CodeQuotaExceeded && r.Header.Get("Retry-After") == "":
			refused++
		default:
			t.Errorf("neither accepted nor refused by the quota: %s", r)
		}
	}
	if accepted != limit || refused != creates-limit {
		t.Fatalf("%d were accepted and %d refused, want %d and %d", accepted, refused, limit, creates-limit)
	}
	for _, n := range p.Nodes {
		if have := len(allVMs(t, n.P)); have != limit {
			t.Errorf("%s shows %d VMs", n.Name, have)
		}
	}
}

// What one node hands out is good at the other: a token of a page, a cursor, an
// access token, a job to wait for.
func TestWhatOneNodeHandsOutIsGoodAtTheOther(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{Sims: 4})
	const n = 24
	jobs := make([]harness.Response, n)
	parallel(n, func(i int) {
		jobs[i] = p.Nodes[i%2].P.Post("/vms", name("key", i), harness.VMSpec(name("web", i), harness.With("zone", p.Sims[i%4].Zone)))
	})

	t.Run("a job is waited for at both", func(t *testing.T) {
		ok(t, p.Sims[0].Control.HangTask(t.Context(), "power_off", 1))
		first := harness.Accepted(t, jobs[0])
		p.Nodes[1].P.Succeeds(t, first.JobID, 60*time.Second)
		a := harness.Accepted(t, p.Nodes[0].P.Post("/vms/"+string(first.ResourceID)+"/stop", "", map[string]any{"mode": "force"}))
		// The client gives up before the wait's own timeout, so only the job's end can answer it.
		ctx, cancel := context.WithTimeout(t.Context(), 55*time.Second)
		defer cancel()
		waited := make(chan harness.Response, 1)
		go func() {
			waited <- p.Nodes[1].P.Do(ctx, harness.Request{Method: http.MethodGet, Path: "/jobs/" + string(a.JobID) + "/wait?timeout=60s"})
		}()
		var j hcp.JobView
		if r := p.Nodes[0].P.Get("/jobs/" + string(a.JobID) + "/wait?timeout=1s"); r.Into(&j) != nil || j.State.Final() {
			t.Fatalf("the wait ended early: %s", r)
		}
		harness.Eventually(t, time.Minute, "the hung task is released", func() string {
			if n, err := p.Sims[0].Control.Release(t.Context(), "power_off"); err != nil || n == 0 {
				return fmt.Sprintf("%d were released: %v", n, err)
			}
			return ""
		})
		began := time.Now()
		if r := <-waited; r.Into(&j) != nil || j.State != hcp.JobSucceeded {
			t.Fatalf("the wait at the other node: %s", r)
		}
		testenv.CheckSpeed(t, "the wait at the other node", time.Since(began), 7*time.Second)
		again := harness.Accepted(t, p.Nodes[1].P.Post("/vms/"+string(first.ResourceID)+"/start", "", nil))
		p.Nodes[0].P.Succeeds(t, again.JobID, 60*time.Second)
	})
	for i, r := range jobs {
		p.Nodes[(i+1)%2].P.Succeeds(t, harness.Accepted(t, r).JobID, 60*time.Second)
	}

	t.Run("a page token", func(t *testing.T) {
		seen, token := map[hcp.VMID]int{}, ""
		for i := 0; ; i++ {
			var page v1.Page[hcp.VMView]
			if r := p.Nodes[i%2].P.Get("/vms?page_size=5&page_token=" + url.QueryEscape(token)); r.Status != http.StatusOK || r.Into(&page) != nil {
				t.Fatalf("page %d at %s: %s", i, p.Nodes[i%2].Name, r)
			}
			for _, v := range page.Items {
				seen[v.ID]++
			}
			if token = page.NextPageToken; token == "" {
				break
			}
		}
		for id, times := range seen {
			if times != 1 {
				t.Errorf("%s stands on %d pages", id, times)
			}
		}
		if len(seen) != n {
			t.Errorf("the pages have %d VMs, want %d", len(seen), n)
		}
	})

	t.Run("an event cursor", func(t *testing.T) {
		var ids []hcp.EventID
		cursor := ""
		// Somebody must make events while the streams are read, a few at each node.
		if err := p.Nodes[0].P.Stream(t.Context(), "", 30*time.Second, func(e harness.StreamEvent) bool { cursor = e.Cursor; return false }); err != nil {
			t.Fatal(err)
		}
		for i := range n {
			harness.Accepted(t, p.Nodes[i%2].P.Post("/vms/"+name("web", i)+"/reboot", "", nil))
		}
		if why := p.AwaitRest(60 * time.Second); why != "" {
			t.Fatal(why)
		}
		// A slow node is silent too, so reading goes on behind the cursor while events are missing.
		harness.Eventually(t, time.Minute, "the streams have each event once", func() string {
			for turn := 0; turn < 400; turn++ {
				few := 7
				err := p.Nodes[turn%2].P.Stream(t.Context(), cursor, 2*time.Second, func(e harness.StreamEvent) bool {
					cursor = e.Cursor
					if e.Event.ID != "" {
						ids = append(ids, e.Event.ID)
						few--
					}
					return few > 0
				})
				if err != nil && few == 7 {
					break // silent: that was all
				}
			}
			stored, err := p.Stored()
			if err != nil {
				t.Fatal(err)
			}
			stored.Streamed, stored.Project = ids, projectID(t, p)
			if found := history.Check(nil, stored); len(found) > 0 {
				return fmt.Sprint(found)
			}
			return ""
		})
		if len(ids) < 3*n {
			t.Errorf("%d events of %d reboots", len(ids), n)
		}
	})

	t.Run("an access token", func(t *testing.T) {
		for _, node := range p.Nodes {
			for _, token := range []string{p.Ready.Token, p.Ready.OpsToken} {
				r := node.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/v1/whoami", Token: token})
				if r.Status != http.StatusOK {
					t.Errorf("%s: %s", node.Name, r)
				}
			}
			r := node.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/v1/whoami", Token: p.Ready.Token + "x"})
			if r.Status != http.StatusUnauthorized {
				t.Errorf("%s takes a token that nobody made: %s", node.Name, r)
			}
		}
	})
}

func projectID(t *testing.T, p *harness.ControlPlane) hcp.ProjectID {
	t.Helper()
	return p.Nodes[0].P.VM(t, "web-0").Project
}

// The register names a node once: a second process with the name of one that
// lives stole its clusters, and both were refused in turn.
func TestASecondNodeOfOneNameIsRefused(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{})
	before, err := p.Incarnations()
	ok(t, err)
	said, refused := p.Twin(1, 30*time.Second)
	if !refused {
		t.Fatalf("a second %s is not refused beside the first:\n%s", p.Nodes[1].Name, said)
	}
	if !strings.Contains(said, "another process is now running as node "+p.Nodes[1].Name) || !strings.Contains(said, "--node") {
		t.Errorf("it does not say why, or what to do:\n%s", said)
	}
	after, err := p.Incarnations()
	ok(t, err)
	if fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("the members were %v and are %v", before, after)
	}
	p.Nodes[1].P.Made(t, "web")
}

// A second hcpd on the data folder of one that runs wrote into its database.
func TestASecondProcessOnOneSQLiteFolderIsRefused(t *testing.T) {
	w := system(t, harness.Options{})
	said, refused := w.Twin(30 * time.Second)
	if !refused {
		t.Fatalf("a second hcpd is not refused on the same folder:\n%s", said)
	}
	if !strings.Contains(said, "is in use by process") || !strings.Contains(said, "--data") {
		t.Errorf("it does not say why:\n%s", said)
	}
	w.P.Made(t, "web")
}
