package sqlite_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// The cost of a graph query must depend on its result, and not on the number of resources.
func TestGraphReadsStartAtTheirPlaceInAnIndex(t *testing.T) {
	s, ids := open(t, filepath.Join(t.TempDir(), "hcp.db"), true), ident.Random()
	must(t, s.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{
		Kind: persistence.RecordEdgeIndex, ID: string(persistence.RecordEdgeIndex), Body: []byte(`{"complete":true}`)}}}}))
	page := persistence.Page{Limit: 100, After: &persistence.Position{ID: "x"}}
	vms := func(target hcp.IDKind) func(sqlstore.Reads) error {
		return func(r sqlstore.Reads) error {
			_, err := r.ReferringVMs(t.Context(), "p", ids.New(target), page)
			return err
		}
	}
	const byTarget = "edges_target (target=? AND project=? AND source>?)"
	for name, c := range map[string]struct {
		read  func(sqlstore.Reads) error
		start string
	}{
		"VMs on a network": {vms(hcp.KindNetwork), byTarget},
		"VMs of an owner":  {vms("stack"), byTarget},
		"VMs of a group":   {vms(hcp.KindPlacementGroup), "(grp=? AND vm>?)"},
		"referring resources": {func(r sqlstore.Reads) error {
			_, err := r.ReferringResources(t.Context(), "p", "x", page)
			return err
		}, byTarget},
		"VM of a volume": {func(r sqlstore.Reads) error {
			_, err := r.VMOfVolume(t.Context(), "p", hcp.VolumeID(ids.New(hcp.KindVolume)))
			return ignoreNotFound(err)
		}, "(source=?)"},
	} {
		p := &planner{Snapshotter: s.DB, t: t}
		must(t, c.read(sqlstore.Reads{DB: p}))
		plan := strings.Join(p.plans, "\n")
		if !strings.Contains(plan, c.start) || !strings.Contains(plan, "(id=?)") || strings.Contains(plan, "SCAN") || strings.Contains(plan, "TEMP B-TREE") {
			t.Errorf("%s: want a lookup of %s without a scan or sort, got\n%s", name, c.start, plan)
		}
	}
}
