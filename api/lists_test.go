package api_test

import (
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// living commits a running VM without a job.
func (w *world) living(name string, change func(*hcp.VM)) hcp.VM {
	w.t.Helper()
	now := w.clock.Now()
	v := hcp.VM{ID: hcp.VMID(w.ids.New(hcp.KindVM)), Name: name, Org: w.org.ID, Project: w.project.ID, Owner: "alice", Region: "here", Zone: w.zone.ID,
		ZoneName: "local", Cluster: w.cluster.ID, Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, Generation: 1, CreatedAt: now, UpdatedAt: now,
		Flavor: w.flavor.Pin(), Desired: hcp.Desired{Power: hcp.PowerRunning}}
	change(&v)
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)}, VM: &v})
	return v
}

// names walks a list of VMs page by page.
func (w *world) names(path, token, query string) (names []string) {
	w.t.Helper()
	for page := ""; ; {
		r := w.do("GET", path+"?page_size=3&"+query+"&page_token="+url.QueryEscape(page), token, nil)
		var p v1.Page[hcp.VMView]
		if r.status != 200 {
			w.t.Fatalf("%s: %d %s", query, r.status, r.body)
		}
		r.into(w.t, &p)
		for _, v := range p.Items {
			names = append(names, v.Name)
		}
		if page = p.NextPageToken; page == "" {
			return names
		}
	}
}

func TestListsAreSearchedAndSorted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for i := range 8 {
		w.living(fmt.Sprintf("vm-%d", (i+3)%8), func(v *hcp.VM) {
			v.Labels = map[string]string{"tier": []string{"web", "db"}[i%2]}
			v.Flavor.VCPUs = 1 + i/4
		})
	}
	foreign := w.living("vm-x", func(v *hcp.VM) { v.Project, v.Org = w.otherProject.ID, w.otherOrg.ID })
	const tenant, ops = "/v1/projects/demo/vms", "/v1/ops/vms"
	for _, c := range []struct {
		path, filter, order string
		want                string
	}{
		{tenant, "", "name", "0 1 2 3 4 5 6 7"},
		{tenant, "", "name desc", "7 6 5 4 3 2 1 0"},
		{tenant, "", "created_at", "3 4 5 6 7 0 1 2"},
		{tenant, "", "created_at desc", "2 1 0 7 6 5 4 3"},
		{tenant, `labels.tier = "web"`, "name", "1 3 5 7"},
		{tenant, `state = running AND (labels.tier = db OR vcpus > 1) AND zone = local`, "name", "0 1 2 4 6 7"},
		{tenant, `NOT name:vm-`, "", ""},
		{ops, `project = other OR name = vm-3`, "name", "3 x"},
		{ops, `org = rival AND cluster = cl-secret-name`, "name", "x"},
	} {
		token := map[string]string{tenant: w.token, ops: w.ops}[c.path]
		query := "filter=" + url.QueryEscape(c.filter)
		if c.order != "" {
			query += "&order_by=" + url.QueryEscape(c.order)
		}
		got := strings.ReplaceAll(strings.Join(w.names(c.path, token, query), " "), "vm-", "")
		if got != c.want {
			t.Errorf("%s %q by %q: %s, want %s", c.path, c.filter, c.order, got, c.want)
		}
	}
	// Nobody asks for what is not theirs to see, and a mistake is the caller's to mend.
	for filter, want := range map[string]string{
		"project = other": "at character 1: unknown field", "cluster = cl-secret-name": "unknown field", "zone = nowhere": "zone",
		"staet = running": "did you mean state?", "name = a b": "at character 10: AND or OR is missing",
	} {
		r := w.do("GET", tenant+"?filter="+url.QueryEscape(filter), w.token, nil)
		if p := r.problem(t); r.status/100 != 4 || len(p.Errors) != 1 || p.Errors[0].Pointer != "?filter" || !strings.Contains(p.Errors[0].Detail, want) {
			t.Errorf("%s: %d %s", filter, r.status, r.body)
		}
	}
	if r := w.do("GET", tenant+"?order_by=owner", w.token, nil); r.status != 400 {
		t.Errorf("by owner: %d", r.status)
	}
	if r := w.do("GET", "/v1/projects/demo/jobs?filter="+url.QueryEscape("vm = "+string(foreign.ID)), w.token, nil); r.status != 404 {
		t.Errorf("jobs of a foreign VM: %d %s", r.status, r.body)
	}
}

// G04: automation that changes nothing fetched every list anew.
func TestG04_AnUnchangedListIsNotSentAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.created("web")
	for path, token := range map[string]string{"/v1/projects/demo/vms": w.token, "/v1/projects/demo/jobs": w.token, "/v1/ops/vms": w.ops, "/v1/ops/jobs": w.ops} {
		query := path + "?filter=" + url.QueryEscape("created_at > 2020-01-01") + "&page_size=1"
		tag := w.do("GET", query, token, nil).header.Get("ETag")
		if r := w.do("GET", query, token, nil, "If-None-Match", tag); r.status != 304 || len(r.body) != 0 || r.header.Get("ETag") != tag {
			t.Errorf("%s unchanged: %d %s", path, r.status, r.body)
		}
	}
	list := func(tag string) reply {
		return w.do("GET", "/v1/projects/demo/vms", w.token, nil, "If-None-Match", tag)
	}
	tag := list("").header.Get("ETag")
	must(t, w.store.PutObserved(t.Context(), persistence.Governor{Cluster: w.cluster.ID, Epoch: 1}, []hcp.Observed{{VM: a.ResourceID, Cluster: w.cluster.ID, Power: hcp.PowerRunning, At: w.clock.Now()}}))
	if r := list(tag); r.status != 200 || r.header.Get("ETag") == tag {
		t.Errorf("with another power: %d", r.status)
	}
}

// D15: tasks were missing from the list, or only their starter saw them.
func TestD15_AllUsersOfAProjectSeeItsJobs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.bind("bob", "project-owner", "", w.project.ID)
	w.bind("vera", "project-viewer", "", w.project.ID)
	bob, vera := w.issue("bob", hcp.ScopeTenant), w.issue("vera", hcp.ScopeTenant)
	var made []hcp.JobID
	for i, token := range []string{w.token, bob} {
		var a hcp.AcceptedView
		r := w.do("POST", "/v1/projects/demo/vms", token, w.vmBody(fmt.Sprintf("web-%d", i)), "Idempotency-Key", fmt.Sprint("key-", i))
		if r.into(t, &a); r.status != 202 {
			t.Fatalf("a create: %d %s", r.status, r.body)
		}
		made = append(made, a.JobID)
	}
	slices.Reverse(made)
	for who, token := range map[string]string{"alice": w.token, "bob": bob, "vera": vera} {
		var p v1.Page[hcp.JobView]
		w.do("GET", "/v1/projects/demo/jobs", token, nil).into(t, &p)
		var seen []hcp.JobID
		for _, j := range p.Items {
			seen = append(seen, j.ID)
		}
		if !slices.Equal(seen, made) {
			t.Errorf("%s sees the jobs %v, want %v", who, seen, made)
		}
	}
	cancel := "/v1/projects/demo/jobs/" + string(made[0]) + "/cancel"
	if r := w.do("POST", cancel, vera, nil); r.status != 403 || r.problem(t).Code != hcp.CodeForbidden {
		t.Errorf("a viewer cancels: %d %s", r.status, r.body)
	}
	if r := w.do("POST", cancel, w.token, nil); r.status != 202 {
		t.Errorf("another owner cancels: %d %s", r.status, r.body)
	}
}

// The page for users names every field that can be searched by, and no other.
func TestThePageOfListsNamesEveryField(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/users/lists.md")
	must(t, err)
	vms, jobs, _ := strings.Cut(string(page), "| Jobs |")
	for part, fields := range map[string][]filter.Field{vms: persistence.VMFields(), jobs: persistence.JobFields()} {
		var named, want []string
		for line := range strings.Lines(part) {
			if cells := strings.Split(line, "|"); len(cells) > 3 && strings.Contains(cells[1], "`") {
				named = append(named, strings.Fields(strings.ReplaceAll(cells[1], "`", ""))...)
			}
		}
		for _, f := range fields {
			want = append(want, f.Name)
		}
		slices.Sort(named)
		slices.Sort(want)
		if !slices.Equal(named, want) {
			t.Errorf("the page names %v, the store searches by %v", named, want)
		}
	}
}
