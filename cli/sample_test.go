package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// sampleServer answers every route of the API's description with an answer made of
// its schema, so that each command can be run to its end.
type sampleServer struct {
	t   *testing.T
	doc *command.APIDocument
	url string

	mu    sync.Mutex
	name  string          // what things are called: the name that the command asks for
	id    string          // their id; empty: the name
	only  bool            // there is nothing but what has that name or id
	asked map[string]bool // "GET /v1/..." as the description writes it
	real  []string        // changes that were no dry run
}

func newSampleServer(t *testing.T) *sampleServer {
	t.Helper()
	doc, err := command.ReadAPIDocument()
	if err != nil {
		t.Fatal(err)
	}
	s := &sampleServer{t: t, doc: doc, asked: map[string]bool{}}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *sampleServer) serve(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	op := s.find(r.Method, r.URL.EscapedPath())
	if op == nil {
		s.t.Errorf("%s %s is no route of the API", r.Method, r.URL.Path)
		w.WriteHeader(http.StatusNotFound)
		return
	}
	isDryRun := r.URL.Query().Get("dry_run") == "true"
	if !isDryRun {
		s.asked[op.Method+" "+op.Path] = true
		if r.Method != http.MethodGet {
			s.real = append(s.real, op.Method+" "+op.Path)
		}
	}
	w.Header().Set("Trace-Id", stubTrace)
	if isDryRun && op.NoDryRun != "" {
		refuse(w, hcp.Errorf(hcp.CodeFeatureNotSupported, "no_dry_run", "%s; nothing was done", op.NoDryRun), r.URL.Path)
		return
	}
	if last := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]; s.only && strings.HasSuffix(op.Path, "}") && last != s.name &&
		last != s.id {
		refuse(w, hcp.NotFound("thing"), r.URL.Path)
		return
	}
	if _, isStream := op.Responses["200"].Content["text/event-stream"]; isStream {
		w.Header().Set("Content-Type", "text/event-stream")
		event, _ := json.Marshal(s.value("", s.doc.Components.Schemas["Event"], 0))
		fmt.Fprintf(w, "id: c1\ndata: %s\n\n", event)
		return
	}
	status, answer := 204, any(nil)
	codes := slices.Sorted(maps.Keys(op.Responses))
	if !isDryRun { // where there are two, 200 is the answer to a dry run
		slices.Reverse(codes)
	}
	if i := slices.IndexFunc(codes, func(code string) bool { return strings.HasPrefix(code, "2") }); i >= 0 {
		fmt.Sscan(codes[i], &status)
		if c, ok := op.Responses[codes[i]].Content["application/json"]; ok {
			answer = s.value("", c.Schema, 0)
		}
	}
	if query := r.URL.Query(); s.only && query.Has("name") && query.Get("name") != s.name {
		answer = map[string]any{"items": []any{}}
	}
	if op.Path == "/openapi.json" {
		answer = map[string]string{"openapi": "3.1.0"}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if answer != nil {
		json.NewEncoder(w).Encode(answer)
	}
}

// find is the route of a path: the one that has the most of it in words of its own.
func (s *sampleServer) find(method, path string) (best *command.APIOperation) {
	parts, fixed := strings.Split(path, "/"), -1
	for template, methods := range s.doc.Paths {
		op, n := methods[strings.ToLower(method)], 0
		if op == nil || strings.Count(template, "/") != len(parts)-1 {
			continue
		}
		fits := true
		for i, part := range strings.Split(template, "/") {
			if strings.HasPrefix(part, "{") {
				continue
			}
			fits, n = fits && part == parts[i], n+1
		}
		if fits && n > fixed {
			best, fixed = op, n
		}
	}
	return best
}

// absent are fields that tell of trouble, of more to come, or of an earlier version.
var absent = []string{"next_page_token", "error", "failure", "denied", "unreached", "unchecked", "uncompared", "drift", "blockers", "move",
	"missing_on", "has_more", "obstacle",
	"version_ref"}

// endings are words that let a command end well.
var endings = []string{"succeeded", "ready", "copied", "present", "active", "running", "ok", "healthy", "tenant"}

func (s *sampleServer) value(field string, schema *command.APISchema, depth int) any {
	if field == "conflicts" || field == "refused" && schema.Items != nil { // A join or an adoption that succeeds has none.
		return []any{}
	}
	schema = s.doc.Resolve(schema)
	if schema == nil || depth > 8 {
		return nil
	}
	if len(schema.OneOf) > 0 {
		return s.value(field, schema.OneOf[0], depth+1)
	}
	for _, word := range endings {
		if slices.Contains(schema.Enum, word) {
			return word
		}
	}
	if len(schema.Enum) > 0 {
		return schema.Enum[0]
	}
	switch kind := s.doc.Kind(schema); {
	case strings.HasPrefix(kind, "list of"):
		return []any{s.value(field, schema.Items, depth+1)}
	case kind == "time":
		return "2026-12-01T11:00:00Z"
	case field == "fixed_addresses": // Its keys are the networks of the VM's NICs.
		return map[string]any{s.word("network"): s.word("address")}
	case strings.HasPrefix(kind, "map of"):
		return map[string]any{"key": s.value(field, schema.MapValue(), depth+1)}
	case kind == "integer" || kind == "number":
		return 1
	case kind == "boolean":
		return field == "valid" // A signature that does not match fails its command.
	case kind == "object":
		out := map[string]any{}
		for name, p := range schema.Properties {
			if !slices.Contains(absent, name) {
				out[name] = s.value(name, p, depth+1)
			}
		}
		return out
	}
	return s.word(field)
}

func (s *sampleServer) word(field string) string {
	switch field {
	case "id", "subnet":
		return cmp.Or(s.id, s.name)
	case "name", "subject":
		return s.name
	}
	return "word"
}
