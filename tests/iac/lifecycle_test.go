package iac_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// lifecycle takes every resource of a configuration through create, an empty plan, update, import, deletion outside
// OpenTofu, and destroy.
type lifecycle struct {
	env              []string
	created, updated string  // configurations
	updates          actions // the plan between them
	// unreadable lists the resources with attributes that HCP does not return. Their import plans an update.
	unreadable []string
	// The checks compare the state with what the API returns.
	checkCreated, checkUpdated func(state)
	// remove deletes every resource through the API.
	remove func(state)
	// exists asks the API for a resource.
	exists func(address string, s state) bool
}

func (l lifecycle) run(t *testing.T) {
	t.Helper()
	ws := newWorkspace(t, l.env)
	ws.write(l.created)
	ws.apply()
	l.checkCreated(ws.state())
	ws.wantPlan(nil)

	ws.write(l.updated)
	if got := ws.apply(); !maps.Equal(got, l.updates) {
		t.Fatalf("the update applied %v, want %v", got, l.updates)
	}
	first := ws.state()
	l.checkUpdated(first)
	ws.wantPlan(nil)

	maps.DeleteFunc(first, func(address string, _ map[string]any) bool { return !strings.HasPrefix(address, "lotuscloud_") })
	importer := newWorkspace(t, l.env)
	importer.write(l.updated)
	l.checkImport(importer, first, "id")
	l.checkImport(importer, first, "lrn")

	l.remove(first)
	recreated := ws.apply()
	second := ws.state()
	for address := range first {
		if recreated[address] != "create" || !l.exists(address, second) {
			t.Errorf("%s was deleted outside OpenTofu and not created again; the plan was %q", address, recreated[address])
		}
	}

	ws.apply("-destroy")
	for address := range first {
		if l.exists(address, second) {
			t.Errorf("%s exists after destroy", address)
		}
	}
}

// checkImport plans the import of every resource by one of its attributes, or by ID if it has no LRN.
func (l lifecycle) checkImport(ws *workspace, s state, attribute string) {
	ws.t.Helper()
	blocks, want := "", actions{}
	for address, attributes := range s {
		blocks += fmt.Sprintf("import {\n  to = %s\n  id = %q\n}\n", address, cmp.Or(attributes[attribute], attributes["id"]))
		want[address] = "import"
		if slices.Contains(l.unreadable, address) {
			want[address] = "update"
		}
	}
	ws.writeFile("imports.tf", blocks)
	ws.wantPlan(want)
}
