package postgres_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/edgeindex"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// twoNodes are two stores on one database.
type twoNodes struct {
	t       *testing.T
	url     string
	a, b    *postgres.Store
	ids     ident.Source
	project hcp.ProjectID
}

func newTwoNodes(t *testing.T) *twoNodes {
	url := shared.Database(t)
	n := &twoNodes{t: t, url: url, a: open(t, url), b: open(t, url), ids: ident.Random()}
	project, _ := n.record(persistence.RecordProject, hcp.KindProject)
	n.project = hcp.ProjectID(project)
	return n
}

// record stores a record, and returns its ID and the commit that deletes it.
func (n *twoNodes) record(kind persistence.RecordKind, prefix hcp.IDKind) (string, persistence.Commit) {
	r := persistence.Record{Kind: kind, ID: n.ids.New(prefix), Body: []byte(`{}`)}
	must(n.t, n.a.Commit(n.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
	r.Version = 1
	return r.ID, persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}, Unused: []persistence.Reference{{Kind: kind, ID: r.ID}}}
}

func (n *twoNodes) createVM(network string) persistence.Commit {
	id := n.ids.New(hcp.KindVM)
	vm := hcp.VM{ID: hcp.VMID(id), Name: id, Project: n.project, Lifecycle: hcp.LifecycleActive, NICs: []hcp.NIC{{Network: hcp.NetworkID(network)}},
		Volumes: []hcp.Volume{{ID: hcp.VolumeID(n.ids.New(hcp.KindVolume)), SizeGiB: 1, State: hcp.VolumeAttached}}}
	return persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: id}, VM: &vm, Needs: persistence.ReferencesOfVM(vm)}
}

type folderSpec struct {
	Inside string `json:"inside,omitempty" ref:"folder" doc:"The folder that contains this one"`
}

// folder returns the commit of a verb on a kind that refers to itself, as admission builds it.
func (n *twoNodes) folder(verb string, current resource.Resource, project hcp.ProjectID, inside string) persistence.Commit {
	k := kind.Define(kind.Definition[folderSpec, struct{}]{Name: "folder", Summary: "A folder"})
	next, seq := current, int64(1)
	if verb == resource.Create {
		var err error
		next.Meta, seq = resource.Meta{ID: n.ids.New(k.IDKind()), Org: "org", Project: project, Owner: "alice"}, 0
		next, err = k.Resolve(next, fmt.Appendf(nil, `{"name":"f%s","inside":%q}`, next.ID[7:], inside), func(_, id string) (string, error) { return id, nil })
		must(n.t, err)
	}
	cmd, err := k.Command(verb, next, 0)
	must(n.t, err)
	w := journal.Writer{Now: time.Unix(1, 0), NewID: n.ids.New}
	_, err = k.Decide(&w, current, cmd)
	must(n.t, err)
	w.Commit.Actor, w.Commit.Epoch, w.Commit.Seq = persistence.ActorRef{Kind: persistence.ActorResource, ID: next.ID}, seq, seq
	return w.Commit
}

func (n *twoNodes) enableResources() {
	installation, r, err := persistence.ReadInstallation(n.t.Context(), n.a)
	must(n.t, err)
	installation.Formats = map[hcp.Format]time.Time{hcp.FormatResources: time.Unix(1, 0)}
	r.Body, err = json.Marshal(installation)
	must(n.t, err)
	must(n.t, n.a.Commit(n.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
}

func (n *twoNodes) column(query string) (values []string) {
	rows, err := n.a.DB.Query(n.t.Context(), query)
	must(n.t, err)
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var value string
		must(n.t, rows.Scan(&value))
		values = append(values, value)
	}
	must(n.t, rows.Err())
	slices.Sort(values)
	return values
}

func TestRacingAParentsDeleteAndAChildsCreateLeavesNoDanglingEdge(t *testing.T) {
	n := newTwoNodes(t)
	races := map[string]func() (create, remove persistence.Commit){
		"a reference": func() (create, remove persistence.Commit) {
			parent := n.folder(resource.Create, resource.Resource{}, n.project, "")
			must(t, n.a.Commit(t.Context(), parent))
			return n.folder(resource.Create, resource.Resource{}, n.project, parent.Actor.ID), n.folder(resource.Delete, *parent.Resource, "", "")
		},
		"a project and a resource": func() (create, remove persistence.Commit) {
			project, remove := n.record(persistence.RecordProject, hcp.KindProject)
			create = n.folder(resource.Create, resource.Resource{}, hcp.ProjectID(project), "")
			create.Resource.RecordOnly = false // Only a resource with jobs keeps its project in use.
			return create, remove
		},
		"a network and a VM": func() (create, remove persistence.Commit) {
			network, remove := n.record(persistence.RecordNetwork, hcp.KindNetwork)
			return n.createVM(network), remove
		},
	}
	for _, phase := range []string{"before the rebuild", "after the rebuild"} {
		for name, prepare := range races {
			wins := map[bool]int{}
			for round := range 16 {
				create, remove := prepare()
				var created, removed error
				steps := []func(){func() { created = n.a.Commit(t.Context(), create) }, func() { removed = n.b.Commit(t.Context(), remove) }}
				var both sync.WaitGroup
				both.Go(steps[round%2])
				if round < 2 { // Each side wins at least once, however the other rounds are scheduled.
					both.Wait()
				}
				both.Go(steps[1-round%2])
				both.Wait()
				if oneWon := created == nil && hcp.IsCode(removed, hcp.CodeConflict) || removed == nil && hcp.IsCode(created, hcp.CodeNotFound); !oneWon {
					t.Fatalf("%s %s, round %d: create: %v; delete: %v", name, phase, round, created, removed)
				}
				wins[created == nil]++
			}
			if len(wins) != 2 {
				t.Errorf("%s %s: one side won every round: %v", name, phase, wins)
			}
		}
		if dangling := n.column(`with live as (select id from records union select id from resources union select id from vms)
			select source from edges where target not in (select id from live)
			union select id from resources where project not in (select id from live)`); len(dangling) > 0 {
			t.Errorf("%s, these refer to something deleted: %v", phase, dangling)
		}
		n.enableResources()
		must(t, edgeindex.Rebuild(t.Context(), n.a, 10))
	}
}

func TestRebuildRepairsWhatAnEarlierReleaseWroteWhileVMsChange(t *testing.T) {
	n := newTwoNodes(t)
	network, _ := n.record(persistence.RecordNetwork, hcp.KindNetwork)
	deletedNetwork, _ := n.record(persistence.RecordNetwork, hcp.KindNetwork)
	var creates []persistence.Commit
	var all sync.WaitGroup
	for i := range 120 {
		c := n.createVM([]string{network, network, deletedNetwork}[i%3])
		creates = append(creates, c)
		all.Go(func() {
			if err := n.a.Commit(t.Context(), c); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	do(t, n.url, `delete from records where id = '`+deletedNetwork+`'`, `delete from edges`,
		`insert into edges select 'vol_deleted', 'attached_to', min(id), min(project), 0 from vms`)
	expectFound := func(when string, connected int) {
		t.Helper()
		vms, err := n.b.ReferringVMs(t.Context(), n.project, network, persistence.Page{Limit: 200})
		must(t, err)
		k, err := n.b.VMOfVolume(t.Context(), n.project, creates[1].VM.Volumes[0].ID)
		if len(vms) != connected || err != nil || k.VM.ID != creates[1].VM.ID {
			t.Errorf("%s: %d VMs are connected, want %d; the volume's VM is %s, %v", when, len(vms), connected, k.VM.ID, err)
		}
	}
	const selectEdges = `select source || ' ' || type || ' ' || target from edges`
	must(t, edgeindex.Rebuild(t.Context(), n.a, 10))
	if edges := n.column(selectEdges); len(edges) != 1 {
		t.Fatalf("%d edges exist although an earlier release may still run", len(edges))
	}
	expectFound("before the rebuild", 80)
	n.enableResources()

	var want []string
	for i, c := range creates {
		vm, attachment := c.VM.Clone(), hcp.EdgeAttachedTo
		if i%2 == 1 {
			vm.Volumes[0].State, attachment = hcp.VolumeDetached, hcp.EdgeBelongsTo
			if i%3 == 1 {
				vm.Lifecycle = hcp.LifecycleDeleted
			}
			all.Go(func() {
				if err := n.b.Commit(t.Context(), persistence.Commit{Actor: c.Actor, Epoch: 1, Seq: 1, VM: &vm}); err != nil {
					t.Error(err)
				}
			})
		}
		want = append(want, fmt.Sprint(vm.Volumes[0].ID, " ", attachment, " ", vm.ID))
		if i%3 != 2 && vm.Lifecycle != hcp.LifecycleDeleted {
			want = append(want, fmt.Sprint(vm.ID, " connected_to ", network))
		}
	}
	err := edgeindex.Rebuild(t.Context(), n.a, 1)
	all.Wait()
	must(t, err)
	expectFound("during the rebuild", 60)
	must(t, edgeindex.Rebuild(t.Context(), n.b, 10))
	expectFound("after the rebuild", 60)
	if slices.Sort(want); !slices.Equal(n.column(selectEdges), want) {
		t.Errorf("the edges are\n%v\nwant\n%v", n.column(selectEdges), want)
	}
}

func TestGraphReadsUseIndexes(t *testing.T) {
	n := newTwoNodes(t)
	n.enableResources()
	must(t, edgeindex.Rebuild(t.Context(), n.a, 1))
	do(t, n.url, strings.Replace(strings.Split(manyRows, ";\n")[0], "20000", "5000", 1),
		`insert into edges select id, 'connected_to', 'net_' || created_at % 500, project, 0 from vms`,
		`insert into resources select 'folder_' || id, 1, 1, 1, 'folder', project, '', name, '', '', '', 0, 0, '{}' from vms`, `analyze`)
	p := &planner{Snapshotter: n.a.DB, t: t}
	reads, page := sqlstore.Reads{DB: p}, persistence.Page{Limit: 500}
	_, err := reads.ReferringVMs(t.Context(), "p", n.ids.New(hcp.KindNetwork), page)
	must(t, err)
	_, err = reads.ReferringResources(t.Context(), "p", "folder_1", page)
	must(t, err)
	if _, err = reads.VMOfVolume(t.Context(), "p", hcp.VolumeID(n.ids.New(hcp.KindVolume))); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Fatal(err)
	}
	plan := strings.Join(p.plans, "\n")
	for _, table := range []string{"edges", "vms", "resources"} {
		if strings.Contains(plan, "Seq Scan on "+table) || !strings.Contains(plan, "edges_target") {
			t.Fatalf("%s is read without an index:\n%s", table, plan)
		}
	}
}
