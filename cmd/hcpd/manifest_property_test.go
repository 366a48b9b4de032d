package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/cli"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const manifestRounds = 40

// CV7, PF10: a real run did less than its dry run had accepted, or deleted resources after a step had failed.
// Each round runs a random command on what the earlier rounds have left, and measures its effect through the API.
func TestManifestsDoWhatTheirDryRunAccepts(t *testing.T) {
	n := newVPCTenant(t)
	gateway, seed := newFailingGateway(n), int(testenv.Seed(t)%(1<<31))
	seen := map[string]bool{}
	for i := range manifestRounds {
		round := manifestRound().Example(seed*manifestRounds + i)
		n.disturb(round)
		outcome := checkRound(n, gateway, round)
		t.Logf("round %d: %s %s", i, round.verb, outcome)
		seen[outcome] = true
	}
	for _, outcome := range []string{"deleted", "refused", "failed"} {
		if !seen[outcome] {
			t.Errorf("no round had the outcome %q", outcome)
		}
	}
}

// checkRound runs the command as a dry run and for real, and returns the outcome.
func checkRound(n vpcTenant, gateway *failingGateway, round round) string {
	before := n.observe()
	gateway.reset(round.failingKind)
	planned, dry := gateway.hcpctl(round, "--dry-run")
	expect := func(holds bool, format string, args ...any) {
		if !holds {
			n.t.Fatalf("%s\n%s of\n%s\nbefore: %v\ndry run: %s", fmt.Sprintf(format, args...), round.verb, round.manifest, before, dry.all)
		}
	}
	expect(maps.Equal(before, n.observe()), "the dry run has changed something")

	_, actual := gateway.hcpctl(round, "--yes")
	effects := effectsBetween(before, n.observe())
	hasFailed, lateDeletes := gateway.result()
	switch {
	case !dry.succeeded:
		expect(!actual.succeeded && len(effects) == 0, "the dry run was refused, but the real run did %v: %s", effects, actual.all)
		return "refused"
	case hasFailed:
		expect(!actual.succeeded, "a failed step was not reported: %s", actual.all)
		expect(len(lateDeletes) == 0, "a step has failed, but these were sent: %v", lateDeletes)
		for _, effect := range effects {
			expect(slices.Contains(planned, effect), "%s is not in the plan %v", effect, planned)
		}
		return "failed"
	}
	expect(actual.succeeded, "the dry run was accepted, but the real run did only %v: %s", effects, actual.all)
	expect(slices.Equal(planned, effects), "the plan is %v, but the effect is %v", planned, effects)
	if slices.ContainsFunc(effects, func(effect string) bool { return strings.HasPrefix(effect, "delete ") }) {
		return "deleted"
	} else if len(effects) > 0 {
		return "changed"
	}
	return "unchanged"
}

// failingGateway passes requests on to hcpd, except the changes of one kind, and records the deletes.
type failingGateway struct {
	node vpcTenant
	url  string

	mu      sync.Mutex
	failing string   // the plural of the kind
	failed  []string // methods
	late    []string // the deletes that were sent after a failure
}

func newFailingGateway(n vpcTenant) *failingGateway {
	target, err := url.Parse(n.URL)
	n.must(err)
	g, proxy := &failingGateway{node: n}, httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.refuses(r) {
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusForbidden)
		problem := map[string]any{"status": http.StatusForbidden, "code": hcp.CodeForbidden, "reason": "injected", "detail": "it has failed"}
		_ = json.NewEncoder(w).Encode(problem) // The client reports a broken response.
	}))
	n.t.Cleanup(server.Close)
	g.url = server.URL
	return g
}

func (g *failingGateway) refuses(r *http.Request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	below, isInProject := strings.CutPrefix(r.URL.Path, "/v1/projects/"+g.node.Project+"/")
	if !isInProject || r.Method == http.MethodGet || r.URL.Query().Has("dry_run") {
		return false
	}
	plural, _, _ := strings.Cut(below, "/")
	// Deletes of one kind run in parallel, so they may all have begun before the first one fails.
	isParallel := plural == g.failing && !slices.ContainsFunc(g.failed, func(method string) bool { return method != http.MethodDelete })
	if r.Method == http.MethodDelete && len(g.failed) > 0 && !isParallel {
		g.late = append(g.late, below)
	}
	if plural == g.failing {
		g.failed = append(g.failed, r.Method)
	}
	return plural == g.failing
}

func (g *failingGateway) reset(failing string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failing, g.failed, g.late = failing, nil, nil
}

func (g *failingGateway) result() (hasFailed bool, lateDeletes []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.failed) > 0, g.late
}

// hcpctl runs the command of a round through the gateway, and returns the changes that it lists.
func (g *failingGateway) hcpctl(round round, flag string) (changes []string, _ output) {
	n := g.node
	args := strings.Fields(manifestCommands()[round.verb] + " -f - -o json " + flag)
	env := []string{"HOME=" + n.data, "HCP_SERVER=" + g.url, "HCP_TOKEN=" + n.Token, "HCP_PROJECT=" + n.Project}
	var stdout, stderr locked
	code := cli.MainWithKinds(n.t.Context(), n.kinds.Descriptors(), args, env,
		cli.Stdio{In: strings.NewReader(round.manifest), Out: &stdout, Err: &stderr})
	var page struct{ Items []manifest.Change }
	if code == hcp.ExitOK {
		n.must(json.Unmarshal([]byte(stdout.String()), &page))
	}
	for _, c := range page.Items {
		if c.Verb != manifest.Keep {
			changes = append(changes, fmt.Sprint(c.Verb, " ", c.Kind, "/", c.Name))
		}
	}
	slices.Sort(changes)
	return changes, output{stdout.String(), stdout.String() + stderr.String(), code == hcp.ExitOK}
}

// observed is a resource with all that the generated manifests can change.
type observed struct{ id, settings string }

// observe returns the resources of the project by "Kind/name".
func (n vpcTenant) observe() map[string]observed {
	all := map[string]observed{}
	for kindName, plural := range manifestPlurals() {
		text, _ := n.request(http.StatusOK, "GET", "/v1/projects/"+n.Project+"/"+plural, "")
		var page struct{ Items []map[string]any }
		n.must(json.Unmarshal([]byte(text), &page))
		for _, r := range page.Items {
			if r["lifecycle"] != string(hcp.LifecycleBinned) {
				settings := fmt.Sprint(r["labels"], cmp.Or(r["description"], any("")), r["security_groups"], r["remote_group"])
				all[fmt.Sprint(kindName, "/", r["name"])] = observed{fmt.Sprint(r["id"]), settings}
			}
		}
	}
	return all
}

func effectsBetween(before, after map[string]observed) (effects []string) {
	for key, was := range before {
		if is := after[key]; is.id != was.id {
			effects = append(effects, "delete "+key)
		} else if is.settings != was.settings {
			effects = append(effects, "update "+key)
		}
	}
	for key, is := range after {
		if before[key].id != is.id {
			effects = append(effects, "create "+key)
		}
	}
	slices.Sort(effects)
	return effects
}
