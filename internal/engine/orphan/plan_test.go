package orphan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func id(prefix string, n int) string {
	return fmt.Sprintf("%s_0193a5b2c4d87e0f9a1b2c3d4e5f%04d", prefix, n)
}

func lostResource(name, id, parent string, edges ...resource.Edge) recovery.Lost {
	meta := resource.Meta{ID: id, Name: name, Parent: parent, Project: hcp.ProjectID(project)}
	return recovery.Lost{ID: id, Resource: &resource.Resource{Meta: meta, Edges: edges}}
}

func belongsTo(target string) resource.Edge {
	return resource.Edge{Type: hcp.EdgeBelongsTo, Target: target}
}

var (
	project, vpc, subnet, database = id("prj", 1), id("vpc", 90), id("subnet", 80), id("database", 5)
	member, disk, ownDisk          = id("vm", 6), id("vol", 7), id("vol", 8)
)

func lostCloud() []recovery.Lost {
	vm := hcp.VM{ID: hcp.VMID(member), Name: "m1", Parent: database, Project: hcp.ProjectID(project).System(),
		Volumes: []hcp.Volume{{ID: hcp.VolumeID(disk), Home: hcp.VMID(id("vm", 7))}, {ID: hcp.VolumeID(ownDisk)}}}
	return []recovery.Lost{
		{ID: member, VM: &vm},
		lostResource("disk", disk, database, belongsTo(database)),
		lostResource("orders", database, "", resource.Edge{Type: hcp.EdgeConnectedTo, Target: subnet}),
		lostResource("user", id("databaseuser", 2), "", belongsTo(database)),
		lostResource("archive", id("databasearchive", 3), "", resource.Edge{Type: hcp.EdgeBacksUp, Target: database}),
		lostResource("web", subnet, "", belongsTo(vpc)),
		lostResource("prod", vpc, ""),
		lostResource("unrelated", id("queue", 4), ""),
		{ID: project, Record: &persistence.Record{Kind: persistence.RecordProject, ID: project, Name: "shop", Body: []byte("{}")}},
	}
}

func TestAPartBringsItsOwnerWhatThatNeedsAndWhatBelongsToIt(t *testing.T) {
	var units []string
	for _, unit := range orphan.Plan(orphan.Compare(lostCloud(), nil), func(o orphan.Orphan) bool { return o.ID == member }) {
		var names []string
		for _, o := range unit {
			names = append(names, o.Name)
		}
		units = append(units, strings.Join(names, "+"))
	}
	if want := []string{"shop", "prod", "web", "disk+m1+orders", "archive", "user"}; !slices.Equal(units, want) {
		t.Errorf("the plan is %v, want %v", units, want)
	}
}

func TestAnObjectIsListedOnce(t *testing.T) {
	stray := id("vol", 9)
	found := []orphan.Object{
		{ID: member, Provider: "cluster"}, {ID: member, Provider: "ports"}, {ID: ownDisk}, {ID: stray, Provider: "cluster"},
		{ID: id("vol", 4), Provider: "as another kind"},
	}
	got := map[string]string{}
	for _, o := range orphan.Compare(lostCloud(), found) {
		if o.Found != nil {
			got[o.ID] = fmt.Sprint(o.Found.Provider, " ", o.Lost != nil)
		}
	}
	want := map[string]string{member: "cluster true", stray: "cluster false", id("queue", 4): "as another kind true"}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the orphans at providers are %v, want %v", got, want)
	}
}
