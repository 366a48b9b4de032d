package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func graphServer(t *testing.T, wantQuery string) string {
	node := func(id, kind, name, state string) v1.GraphNode {
		return v1.GraphNode{ResourceSummary: v1.ResourceSummary{ID: id, Kind: kind, Name: name, State: state}}
	}
	g := v1.Graph{Truncated: true,
		Nodes: []v1.GraphNode{node("vm_1", "vm", "db", "running"), node("prj_1", "project", "demo", ""),
			node("vol_1", "volume", "a\"]; \\N &lt;\x1b[2J\\", "attached"), node("user/bob", "user", "bob", "")},
		Edges: []v1.GraphEdge{{Source: "vm_1", Type: hcp.EdgeBelongsTo, Target: "prj_1"}, {Source: "vol_1", Type: hcp.EdgeAttachedTo, Target: "vm_1"},
			{Source: "vol_1", Type: hcp.EdgeBelongsTo, Target: "prj_1"},
			{Source: "user/bob", Type: hcp.EdgeHasPermission, Target: "prj_1", Role: "project-viewer", ViaGroup: "staff"}}}
	g.Nodes[2].Truncated = true
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RequestURI() != "/v1/projects/demo/graph?"+wantQuery {
			t.Errorf("the request is %s, want the query %s", r.URL, wantQuery)
		}
		answer(w, http.StatusOK, g)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestGraphPrintsNamesAsText(t *testing.T) {
	r := newRun(t).against(graphServer(t, "depth=2&from=vm%2Fdb"))
	const tree = `vm/db (running)
├ --belongs_to--> project/demo
│ ├ <--belongs_to-- volume/a"]; \N &lt;\x1b[2J\ (attached) [truncated]
│ └ <--has_permission project-viewer via group staff-- user/bob
└ <--attached_to-- volume/a"]; \N &lt;\x1b[2J\ (attached) [truncated]
`
	r.hcpctl("graph", "vm/db", "--depth", "2").expect(t, 0, tree, "use --all")
	r.hcpctl("graph", "vm/db", "--depth", "2", "-o", "tree").expect(t, 0, tree, "")
	r.hcpctl("graph", "vm/db", "--depth", "2", "-o", "json").expect(t, 0, `"via_group": "staff"`, "")
	r.hcpctl("graph", "vm/db", "--depth", "2", "-o", "dot").
		expect(t, 0, `"vol_1" [label="volume/a\"]; \\N &amp;lt;\\x1b[2J\\", style=dashed];`, "").
		expect(t, 0, `"vol_1" -> "vm_1" [label="attached_to"];`, "")
	r.hcpctl("vm", "list", "-o", "dot").expect(t, hcp.ExitUsage, "", "unknown output format")
}

func TestInUseErrorPrintsItsDependents(t *testing.T) {
	inUse := hcp.Errorf(hcp.CodeConflict, "in_use", "the placement group is in use by 1 VM").
		WithDetail("dependents", []map[string]string{{"kind": "vm", "id": "vm_1", "name": "db\x1b"}, {"kind": "reservation", "id": "rsv_1", "project": "prj_1"}})
	newRun(t).against(problemServer(t, inUse)).hcpctl("placement-group", "delete", "db", "--yes").
		expect(t, hcp.CodeConflict.Entry().Exit, "", "       used by vm/db\\x1b (vm_1)\n       used by reservation/rsv_1 in project prj_1\n")
}
