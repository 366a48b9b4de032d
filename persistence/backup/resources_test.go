package backup_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// addResources stores a resource and one that it owns.
func addResources(t *testing.T, s persistence.Store) (parent, child resource.Resource) {
	t.Helper()
	add := func(name string, edges ...resource.Edge) resource.Resource {
		r := resource.Resource{Spec: json.RawMessage(`{"text":"é 世界"}`), Status: json.RawMessage(`{}`), Edges: edges, Usage: map[hcp.Resource]int64{"widgets": 1},
			Meta: resource.Meta{ID: ident.Random().New("widget"), Kind: "widget", Name: name, Org: "org_1", Project: "prj_1", Owner: "alice",
				State: hcp.ResourceActive, Labels: map[string]string{"role": name}}}
		if err := s.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, Resource: &r,
			Holds: []persistence.QuotaChange{{VM: hcp.VMID(r.ID), Subjects: hcp.SubjectsOf(r.Org, r.Project, r.Owner), Amounts: r.Usage}}}); err != nil {
			t.Fatal(err)
		}
		return r
	}
	parent = add("parent")
	return parent, add("child", resource.Edge{Type: hcp.EdgeBelongsTo, Target: parent.ID, Owned: true})
}

// checkResources reads what addResources stored, through each table that it wrote.
func checkResources(t *testing.T, s persistence.Store, parent, child resource.Resource) {
	t.Helper()
	reads := persistence.ResourcesOf(s)
	labelled := made[[]resource.Resource](t)(reads.ListResources(t.Context(),
		persistence.ResourceFilter{Project: child.Project, Labels: child.Labels, Page: persistence.Page{Limit: 10}}))
	if d := cmp.Diff([]resource.Resource{child}, labelled); d != "" {
		t.Errorf("resources with the child's label (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{child.ID}, made[[]string](t)(reads.OwnedChildren(t.Context(), parent.ID))); d != "" {
		t.Errorf("children (-want +got):\n%s", d)
	}
	if drift := made[[]persistence.QuotaDrift](t)(s.VerifyQuota(t.Context(), "")); len(drift) > 0 {
		t.Errorf("quota drift: %+v", drift)
	}
}

// Schema 21, which is 18 on SQLite, is the last without the tables resources and edges.
func TestABackupOfSchema21IsRestoredAndMigrated(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		from, to := at(t), at(t)
		s := from.open(t)
		fill(t, s, 2)
		closed(t, s)
		from.exec(t, `drop table resources; drop table edges; drop table usage_intervals; drop table usage_open; drop table deliveries; drop table claims;
			delete from goose_db_version where version_id > 21`)
		path, m := create(t, from)
		if _, has := m.Rows["resources"]; has || m.Schema > 21 {
			t.Fatalf("the backup is not of the earlier schema: %+v", m)
		}
		made[string](t)(restore(t, path, to, false))
		s = to.open(t)
		defer closed(t, s)
		parent, child := addResources(t, s)
		checkResources(t, s, parent, child)
		if _, m := create(t, to); m.Rows["vms"] != 2 || m.Rows["resources"] != 2 {
			t.Errorf("after the restore there are %v", m.Rows)
		}
	})
}
