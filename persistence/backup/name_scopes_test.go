package backup_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

func TestScopedNamesFollowABackupOfSchema25(t *testing.T) {
	t.Parallel()
	everyEngine(t, func(t *testing.T, at func(*testing.T) place) {
		from, migrated, last := at(t), at(t), at(t)
		s := from.open(t)
		parent, child := addResources(t, s)
		closed(t, s)
		from.exec(t, `drop index resources_name; alter table resources drop column name_scope;
			create unique index resources_name on resources (project, kind, name); delete from goose_db_version where version_id > 25`)
		path, m := create(t, from)
		if m.Schema != 25 {
			t.Fatalf("the backup has schema %d", m.Schema)
		}
		made[string](t)(restore(t, path, migrated, false))

		s = migrated.open(t)
		checkResources(t, s, parent, child)
		namesake := resource.Resource{Meta: child.Meta, Spec: child.Spec, Status: child.Status, NameScope: child.ID}
		namesake.ID = ident.Random().New("widget")
		commit := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: namesake.ID}, Resource: &namesake}
		if err := s.Commit(t.Context(), commit); err != nil {
			t.Fatal(err)
		}
		closed(t, s)
		path, _ = create(t, migrated)
		made[string](t)(restore(t, path, last, false))

		s = last.open(t)
		defer closed(t, s)
		for scope, want := range map[string]string{parent.ID: child.ID, child.ID: namesake.ID} {
			got, err := persistence.ResourcesOf(s).GetResource(t.Context(), child.Project, child.Kind, scope+"/"+child.Name)
			if err != nil || got.Resource.ID != want {
				t.Errorf("in %s: got %s, %v; want %s", scope, got.Resource.ID, err, want)
			}
		}
	})
}
