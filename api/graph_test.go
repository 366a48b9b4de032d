package api_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/edgeindex"
	"github.com/lotuscloud/hcp/persistence"
)

// graphWorld has VMs of two projects on one network, volumes, a placement group, and a jump host with its SSH key.
type graphWorld struct {
	*world
	web, db, foreign hcp.VM
}

func newGraphWorld(t *testing.T) graphWorld {
	w := graphWorld{world: kindWorld(t)}
	group, err := w.store.GetRecord(t.Context(), persistence.RecordPlacementGroup, string(w.project.ID)+"/db")
	must(t, err)
	host := w.example(jumpHosts(), "demo", "gate")
	w.web = w.storeVM(w.project, "web", func(v *hcp.VM) { v.Labels, v.Parent = map[string]string{"app": "shop"}, host.ID })
	w.db = w.storeVM(w.project, "db", func(v *hcp.VM) {
		v.Group = &hcp.GroupPin{ID: hcp.PlacementGroupID(group.ID)}
		v.Volumes = []hcp.Volume{w.volume("data", hcp.VolumeAttached), w.volume("spare", hcp.VolumeDetached)}
	})
	w.storeVM(w.project, "old", func(v *hcp.VM) {
		v.Lifecycle, v.Volumes = hcp.LifecycleDeleted, []hcp.Volume{w.volume("kept", hcp.VolumeDetached)}
	})
	w.foreign = w.storeVM(w.otherProject, "theirs", func(v *hcp.VM) { v.Volumes = []hcp.Volume{w.volume("secret", hcp.VolumeAttached)} })
	return w
}

func (w graphWorld) volume(name string, state hcp.VolumeState) hcp.Volume {
	return hcp.Volume{ID: hcp.VolumeID(w.ids.New(hcp.KindVolume)), Name: name, SizeGiB: 1, State: state, CreatedAt: w.clock.Now()}
}

func (w graphWorld) storeVM(p hcp.Project, name string, change func(*hcp.VM)) hcp.VM {
	v := hcp.VM{ID: hcp.VMID(w.ids.New(hcp.KindVM)), Name: name, Org: p.Org, Project: p.ID, Owner: "alice", Region: "here", Zone: w.zone.ID,
		Cluster: w.cluster.ID, Image: hcp.ImagePin{ID: w.image.ID}, Lifecycle: hcp.LifecycleActive, Power: hcp.PowerStopped,
		NICs: []hcp.NIC{{Network: frontID}}, CreatedAt: w.clock.Now()}
	change(&v)
	c := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)}, VM: &v}
	if v.Group != nil {
		c.Groups = []persistence.GroupChange{{GroupMember: hcp.GroupMember{Group: v.Group.ID, VM: v.ID, Cluster: v.Cluster}}}
	}
	w.commit(c)
	return v
}

// tokenWith returns the token of a new user who has only these actions in the project.
func (w graphWorld) tokenWith(name string, actions ...string) string {
	w.expect(w.do("PUT", "/v1/ops/roles/"+name, w.ops, map[string]any{"scope": "tenant", "actions": actions}), 200)
	w.expect(w.postKeyed("/v1/ops/role-bindings", w.ops, map[string]any{"subject": name, "role": name, "project": "demo"}), 201)
	return w.issue(name, hcp.ScopeTenant)
}

// sentences returns the edges, sorted, with names for IDs.
func sentences(g v1.Graph) (all []string) {
	names := map[string]string{}
	for _, n := range g.Nodes {
		names[n.ID] = n.Kind + "/" + n.Name
	}
	for _, e := range g.Edges {
		text := fmt.Sprint(names[e.Source], " ", e.Type, " ", names[e.Target], " ", e.Role, " ", e.ViaGroup)
		if e.ViaOrg != "" {
			text += " org"
		}
		all = append(all, strings.Join(strings.Fields(text), " "))
	}
	slices.Sort(all)
	return all
}

func (w graphWorld) expectEdges(token, query string, want ...string) {
	w.t.Helper()
	path := "/v1/projects/demo/graph?"
	identity, err := w.issuer.Verify(token)
	must(w.t, err)
	if identity.Scope == hcp.ScopeOps {
		path = "/v1/ops/projects/demo/graph?"
	}
	r := w.do("GET", path+query, token, nil)
	w.expect(r, 200)
	var g v1.Graph
	r.into(w.t, &g)
	if slices.Sort(want); !slices.Equal(sentences(g), want) || g.Truncated {
		w.t.Errorf("%s: truncated: %t, edges:\n%s\nwant:\n%s", query, g.Truncated, strings.Join(sentences(g), "\n"), strings.Join(want, "\n"))
	}
}

func TestGraphAnswersTheSameBeforeAndAfterTheRebuild(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	for range 2 {
		for _, token := range []string{w.token, w.ops} {
			w.expectEdges(token, "kind=vm", "vm/db belongs_to project/demo", "vm/web belongs_to project/demo")
			w.expectEdges(token, "from=vm/db&kind=volume", "volume/data attached_to vm/db", "volume/spare belongs_to vm/db")
			w.expectEdges(token, "from="+hcp.LRNOf("network", frontID),
				"network/front belongs_to zone/local", "vm/db connected_to network/front", "vm/web connected_to network/front")
			w.expectEdges(token, "from=network/front&depth=2&type=connected_to&type=attached_to",
				"vm/db connected_to network/front", "vm/web connected_to network/front", "volume/data attached_to vm/db")
			w.expectEdges(token, "from="+string(w.db.Volumes[0].ID), "volume/data attached_to vm/db", "volume/data belongs_to project/demo")
			w.expectEdges(token, "from=volume/kept", "volume/kept belongs_to project/demo")
			w.expectEdges(token, "from=placement-group/db", "placement-group/db belongs_to project/demo", "vm/db member_of placement-group/db")
			w.expectEdges(token, "from=ssh-key/laptop&depth=2&kind=jump-host&kind=vm", "jump-host/gate attached_to ssh-key/laptop", "vm/web belongs_to jump-host/gate")
			w.expectEdges(token, "from=org/acme", "project/demo belongs_to org/acme")
		}
		must(t, edgeindex.Rebuild(t.Context(), w.store, 1))
	}
}

func TestGraphHidesWhatTheCallerMayNotSee(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	sibling := hcp.Project{ID: hcp.ProjectID(w.ids.New(hcp.KindProject)), Org: w.org.ID, Name: "sibling"}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordProject, string(sibling.ID), sibling.Name, string(w.org.ID), sibling)}})
	w.bind("neighbor", auth.ProjectOwner, "", sibling.ID)
	everything := w.do("GET", "/v1/projects/demo/graph?depth=10", w.token, nil)
	w.expect(everything, 200, `"truncated":false`, `"name":"front"`)
	for _, secret := range []string{"theirs", "secret", "mallory", "oscar", "sibling", "neighbor", "rival", string(w.otherProject.ID)} {
		if strings.Contains(string(everything.body), secret) {
			t.Errorf("the graph reveals %s: %s", secret, everything.body)
		}
	}
	noVMs := w.tokenWith("no-vms", "network.read", "vm.list_volumes")
	w.expectEdges(noVMs, "from=network/front&depth=10") // The volumes are only behind VMs.
	for token, refs := range map[string][]string{
		noVMs: {"vm/web", "ssh-key/laptop", "user/alice", "zone/local"},
		w.token: {string(w.foreign.ID), string(w.foreign.Volumes[0].ID), "project/sibling", string(sibling.ID), string(w.otherOrg.ID), "user/mallory",
			"vm/old", "vm/unknown", hcp.LRNOfVM("here", w.otherProject.ID, w.web.ID)},
	} {
		for _, ref := range refs {
			w.expect(w.do("GET", "/v1/projects/demo/graph?from="+url.QueryEscape(ref), token, nil), 404, `"detail":"no such resource"`)
		}
	}
	for _, query := range []string{"from=web", "from=vm/", "from=image/debian", "from=lrn:x", "depth=0", "depth=11", "kind=vms", "type=owns", "page_size=0", "page_token=x"} {
		w.expect(w.do("GET", "/v1/projects/demo/graph?"+query, w.token, nil), 400)
	}
	w.storeVM(w.project, "db-2", func(v *hcp.VM) { v.Volumes = []hcp.Volume{w.volume("data", hcp.VolumeAttached)} })
	w.expect(w.do("GET", "/v1/projects/demo/graph?from=volume/data", w.token, nil), 409, "ambiguous")
}

func TestGraphFindsABinnedVMByNameUnlessTheNameWasReused(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	binned := w.storeVM(w.project, "app", func(v *hcp.VM) { v.Lifecycle = hcp.LifecycleBinned })
	w.expect(w.do("GET", "/v1/projects/demo/graph?from=vm/app", w.token, nil), 200, string(binned.ID))
	live := w.storeVM(w.project, "app", func(v *hcp.VM) { v.CreatedAt = v.CreatedAt.Add(-time.Hour) })
	w.expect(w.do("GET", "/v1/projects/demo/graph?from=vm/app", w.token, nil), 200, string(live.ID))
}

func TestGraphComputesPermissionsFromBindings(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	for _, group := range []string{"staff", "unrelated"} {
		w.expect(w.do("PUT", "/v1/ops/groups/"+group, w.ops, `{"members":["bob","carol"]}`), 200)
	}
	w.bind("group:staff", auth.ProjectViewer, w.org.ID, "")
	w.bind("bob", auth.ProjectOperator, "", w.project.ID)
	w.bind("bob", auth.ProjectOwner, "", w.otherProject.ID)
	w.expect(w.postKeyed("/v1/ops/role-bindings", w.ops, map[string]any{"subject": "dave", "role": auth.ProjectViewer, "project": "demo", "hours": 1}), 201)
	bob := w.issue("bob", hcp.ScopeTenant)
	for _, token := range []string{bob, w.token, w.ops} {
		w.expectEdges(token, "from=user/bob", "user/bob has_permission project/demo project-operator",
			"user/bob has_permission project/demo project-viewer staff org", "user/bob member_of group/staff")
	}
	w.expectEdges(w.token, "from=group/staff&type=member_of", "user/bob member_of group/staff", "user/carol member_of group/staff")
	w.expectEdges(bob, "from=group/staff&type=member_of", "user/bob member_of group/staff")
	w.expectEdges(bob, "type=has_permission", "group/staff has_permission project/demo project-viewer org",
		"user/bob has_permission project/demo project-operator", "user/bob has_permission project/demo project-viewer staff org")
	w.expect(w.do("GET", "/v1/projects/demo/graph?from=user/dave", w.token, nil), 200, "expires_at")
	w.clock.move(time.Hour)
	w.token = w.issue("alice", hcp.ScopeTenant)
	w.expect(w.do("GET", "/v1/projects/demo/graph?from=user/dave", w.token, nil), 404)

	w.bind("ivan", auth.InfraAdmin, "", "")
	w.expectEdges(w.issue("ivan", hcp.ScopeOps), "type=has_permission")
}

func TestTruncatedGraphCanBeCompleted(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	p := w.client(w.token).Project("demo")
	for _, q := range []client.GraphQuery{{Depth: 1}, {Depth: 3}, {From: "network/front", Depth: 2}, {From: "vm/db", Depth: 2, Kinds: []string{"volume", "project"}}} {
		want, err := p.Graph(t.Context(), q)
		must(t, err)
		for _, q.PageSize = range []int{1, 3} {
			part, err := p.Graph(t.Context(), q)
			must(t, err)
			if !part.Truncated || len(part.Nodes) != q.PageSize+1 {
				t.Errorf("%+v: %d nodes, truncated: %t", q, len(part.Nodes), part.Truncated)
			}
			whole, err := client.WholeGraph(t.Context(), p.Graph, q)
			must(t, err)
			if !slices.Equal(sentences(whole), sentences(want)) || len(whole.Nodes) != len(want.Nodes) || whole.Truncated {
				t.Errorf("%+v: the whole graph is\n%v\nwant\n%v", q, sentences(whole), sentences(want))
			}
		}
	}
}

func TestSearchCoversEveryKindThatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	hourAgo := w.clock.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
	for _, c := range []struct {
		token  string
		search client.SearchResources
		want   string
	}{
		{w.token, client.SearchResources{}, "jump-host/gate network/front placement-group/db reservation/ ssh-key/laptop vm/db vm/web volume/data volume/kept volume/spare"},
		{w.token, client.SearchResources{Name: "db"}, "placement-group/db vm/db"},
		{w.token, client.SearchResources{Labels: map[string]string{"app": "shop"}}, "vm/web"},
		{w.token, client.SearchResources{Kinds: []string{"network", "ssh-key"}}, "network/front ssh-key/laptop"},
		{w.token, client.SearchResources{Filter: "state = detached OR name:at"}, "jump-host/gate volume/data volume/kept volume/spare"},
		{w.token, client.SearchResources{Filter: "state = active"}, "ssh-key/laptop"},
		{w.token, client.SearchResources{Filter: "NOT labels:app AND name:e AND created_at >= " + hourAgo}, "jump-host/gate volume/kept volume/spare"},
		{w.token, client.SearchResources{Filter: "created_at < " + hourAgo}, ""},
		{w.tokenWith("keys", "ssh_key.read"), client.SearchResources{}, "ssh-key/laptop"},
		{w.tokenWith("disks", "vm.list_volumes"), client.SearchResources{Filter: "owner = alice"}, ""}, // Only their VMs have an owner.
		{w.ops, client.SearchResources{Name: "db"}, "placement-group/db vm/db"},
	} {
		var found []string
		for r, err := range client.All(func(token string) (v1.Page[v1.ResourceSummary], error) {
			if c.search.PageSize, c.search.PageToken = 1, token; c.token == w.ops {
				return w.client(c.token).Ops().SearchResources(t.Context(), "demo", c.search)
			}
			return w.client(c.token).Project("demo").SearchResources(t.Context(), c.search)
		}) {
			must(t, err)
			found = append(found, r.Kind+"/"+r.Name)
		}
		if slices.Sort(found); strings.Join(found, " ") != c.want {
			t.Errorf("%+v found %v, want %s", c.search, found, c.want)
		}
	}
	for _, query := range []string{"kind=zone", "filter=vcpus>1", "filter=state=deleted", "label=a"} {
		w.expect(w.do("GET", "/v1/projects/demo/resources?"+query, w.token, nil), 400)
	}
}

func TestInUseErrorListsTheDependentsThatTheCallerMaySee(t *testing.T) {
	t.Parallel()
	w := newGraphWorld(t)
	blind := w.tokenWith("blind", "ssh_key.delete", "placement_group.write")
	dependents := func(path, token string) (names []string) {
		t.Helper()
		r := w.do("DELETE", path, token, nil)
		w.expect(r, 409, "in_use", `"dependents":[`)
		var problem struct {
			Details struct{ Dependents []persistence.Dependent }
		}
		r.into(t, &problem)
		if token == blind && (strings.Contains(string(r.body), string(w.db.ID)) || strings.Contains(string(r.body), w.web.Parent)) {
			t.Errorf("%s names a dependent that the caller may not see: %s", path, r.body)
		}
		for _, d := range problem.Details.Dependents {
			if l, err := hcp.ParseLRN(d.LRN); d.Kind != "role-binding" && (err != nil || l.ID != d.ID || l.Type != d.Kind) {
				t.Errorf("%s: the LRN of %+v is wrong: %v", path, d, err)
			}
			names = append(names, d.Kind+"/"+d.Name)
		}
		slices.Sort(names)
		return names
	}
	for _, c := range []struct{ path, token, want string }{
		{"projects/demo/ssh-keys/laptop", w.token, "jump-host/gate"},
		{"projects/demo/ssh-keys/laptop", blind, ""},
		{"projects/demo/placement-groups/db?dry_run=true", w.token, "vm/db"},
		{"projects/demo/placement-groups/db", blind, ""},
		{"ops/networks/front", w.ops, "vm/db vm/theirs vm/web"},
		{"ops/images/debian", w.ops, "vm/db vm/theirs vm/web"},
		{"ops/zones/local", w.ops, "network/front vm/db vm/theirs vm/web"},
		{"ops/projects/demo", w.ops, "jump-host/gate vm/db vm/web volume/kept"},
		{"ops/orgs/acme", w.ops, "project/demo"},
		{"ops/roles/blind", w.ops, "role-binding/blind"},
	} {
		if got := dependents("/v1/"+c.path, c.token); strings.Join(got, " ") != c.want {
			t.Errorf("%s is used by %v, want %s", c.path, got, c.want)
		}
	}
	for i := range 10 {
		w.storeVM(w.project, fmt.Sprint("more-", i), func(*hcp.VM) {})
	}
	if got := dependents("/v1/ops/networks/front", w.ops); len(got) != 10 {
		t.Errorf("%d of 13 VMs are listed, want 10", len(got))
	}
	w.expect(w.do("DELETE", "/v1/ops/networks/front", w.ops, nil), 409, `"vms":13`, `"addresses":0`)
}
