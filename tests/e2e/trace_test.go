package e2e

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// span is one of the file that hcpd writes, and the node that told it.
type span struct {
	TraceID, SpanID, ParentSpanID, Name string
	TraceState                          string
	StartTimeUnixNano, EndTimeUnixNano  int64 `json:",string"`
	Status                              struct{ Code int }
	Attributes                          []struct {
		Key   string
		Value struct{ StringValue string }
	}
	node string
}

func spansOf(t *testing.T, file, traceID string) (spans []span) {
	t.Helper()
	raw, err := os.ReadFile(file)
	ok(t, err)
	for line := range bytes.Lines(raw) {
		var batch struct {
			ResourceSpans []struct {
				Resource struct {
					Attributes []struct {
						Key   string
						Value struct{ StringValue string }
					}
				}
				ScopeSpans []struct{ Spans []span }
			}
		}
		ok(t, json.Unmarshal(line, &batch))
		for _, r := range batch.ResourceSpans {
			node := ""
			for _, a := range r.Resource.Attributes {
				if a.Key == "service.instance.id" {
					node = a.Value.StringValue
				}
			}
			for _, scope := range r.ScopeSpans {
				for _, s := range scope.Spans {
					if s.node = node; s.TraceID == traceID {
						spans = append(spans, s)
					}
				}
			}
		}
	}
	return spans
}

// Who looked for a create found its call at one node, and nothing of what the other node
// and its hypervisor did; less so after a node had ended in between.
func TestOneTraceShowsAllHopsOfACreateAcrossNodes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trace.jsonl")
	p := harness.StartPlane(t, harness.PlaneOptions{Env: map[string]string{"HCP_TRACE__FILE": file}})
	ids := make([]string, len(p.Nodes))
	for i, n := range p.Nodes {
		r := n.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i)))
		n.P.Succeeds(t, harness.Accepted(t, r).JobID, 60*time.Second)
		ids[i] = r.Header.Get("Trace-Id")
	}
	owner := ownerOfSim(t, p)
	gateway := p.Nodes[1-slices.Index(p.Nodes, owner)]
	ok(t, p.Sims[0].Control.Delay(t.Context(), "clone", 3*time.Second))
	r := gateway.P.Post("/vms", "key-moved", harness.VMSpec("moved"))
	job := harness.Accepted(t, r).JobID
	ok(t, owner.Terminate(20*time.Second))
	j := gateway.P.Succeeds(t, job, 90*time.Second)
	if j.TraceID != r.Header.Get("Trace-Id") {
		t.Errorf("the job has trace %s, the answer %s", j.TraceID, r.Header.Get("Trace-Id"))
	}
	ids = append(ids, j.TraceID)
	p.CheckRest(60 * time.Second)
	ok(t, gateway.Terminate(20*time.Second)) // what is left is written

	crossed := 0
	for _, id := range ids {
		spans := spansOf(t, file, id)
		nodes := map[string]string{}
		for _, want := range []string{"vms.create", string(hcp.VerbCreate), "job vm.create", "create", "provider create"} {
			i := slices.IndexFunc(spans, func(s span) bool { return s.Name == want })
			if i < 0 {
				t.Fatalf("trace %s has no span %q: %+v", id, want, spans)
			}
			nodes[want] = spans[i].node
		}
		for _, s := range spans {
			if s.ParentSpanID != "" && !slices.ContainsFunc(spans, func(up span) bool { return up.SpanID == s.ParentSpanID }) {
				t.Errorf("trace %s: the parent of %q is nowhere", id, s.Name)
			}
		}
		if nodes["vms.create"] != nodes[string(hcp.VerbCreate)] {
			crossed++
		}
	}
	if crossed != 2 {
		t.Errorf("%d of %d traces cross from node to node, want 2", crossed, len(ids))
	}
}

// ownerOfSim is the node that governs the first simulated hypervisor.
func ownerOfSim(t *testing.T, p *harness.ControlPlane) *harness.Node {
	t.Helper()
	holders, err := p.Holders()
	ok(t, err)
	return p.Node(holders["local-sim"])
}
