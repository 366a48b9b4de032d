package inspect

import (
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestGraphTellsResourcesWithTheSameNameApart(t *testing.T) {
	var g v1.Graph
	for _, n := range []v1.ResourceSummary{{ID: "prj_1", Kind: "project", Name: "data"}, {ID: "vol_1", Kind: "volume", Name: "data"}, {ID: "vol_2", Kind: "volume", Name: "data"}} {
		g.Nodes = append(g.Nodes, v1.GraphNode{ResourceSummary: n})
		if n.Kind == "volume" {
			g.Edges = append(g.Edges, v1.GraphEdge{Source: n.ID, Type: hcp.EdgeBelongsTo, Target: "prj_1"})
		}
	}
	if got, want := graphAsTree(g), "project/data\n├ <--belongs_to-- volume/data vol_1\n└ <--belongs_to-- volume/data vol_2\n"; got != want {
		t.Errorf("the tree is\n%swant\n%s", got, want)
	}
	if got := graphAsDOT(g); !strings.Contains(got, `[label="volume/data vol_2"]`) {
		t.Errorf("the DOT label has no ID:\n%s", got)
	}
}
