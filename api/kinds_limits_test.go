package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

func TestNoKindCollidesWithABuiltInRoute(t *testing.T) {
	collides := func(k v1.Kind) bool {
		return slices.ContainsFunc(api.RoutesOf(kind.Registry{}), func(r api.Route) bool {
			return strings.HasPrefix(r.Path+"/", "/v1/projects/{project}/"+k.Plural+"/") || strings.HasPrefix(string(r.Action), k.Action("")) ||
				strings.HasPrefix(r.ID, strings.ReplaceAll(k.Plural, "-", "_")+".")
		})
	}
	for _, k := range guardedKinds() {
		if !k.Custom && collides(k.Kind) {
			t.Errorf("a built-in route has the path, ID or action of the kind %s", k.Name)
		}
	}
	for _, k := range []v1.Kind{{Name: "graph-node", Plural: "graph"}, {Name: "placement-group", Plural: "others"}} {
		if !collides(k) {
			t.Errorf("the collision of %s was not found", k.Name)
		}
	}
}

func TestDeletingAProjectRemovesItsKeys(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	key := w.example(sshkeys.Kind(), "demo", "laptop")
	w.example(sshkeys.Kind(), "other", "laptop")
	w.expect(w.do("DELETE", "/v1/ops/projects/demo?dry_run=true", w.ops, nil), 204)
	w.expect(w.do("GET", "/v1/projects/demo/ssh-keys/laptop", w.token, nil), 200)

	w.expect(w.do("DELETE", "/v1/ops/projects/demo", w.ops, nil), 204)
	if _, err := persistence.ResourcesOf(w.store).LoadResource(t.Context(), key.ID); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the key is left: %v", err)
	}
	events, err := w.store.VMHistory(t.Context(), hcp.VMID(key.ID), 0, 1)
	must(t, err)
	if e := events[0]; e.Type != hcp.EventResourceDeleted || e.Data.Reason != "project_deleted" {
		t.Errorf("the key's last event is %+v", e)
	}
	w.expect(w.do("GET", "/v1/ops/quotas/org/acme", w.ops, nil), 200, `"ssh_keys","limit":"unlimited","used":0`)
	w.expect(w.do("GET", "/v1/projects/other/ssh-keys/laptop", w.other, nil), 200)
}

func TestMergePatchesCannotGrowAResourceWithoutBound(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.example(jumpHosts(), "demo", "gate")
	for i, want := range []int{202, 202, 400} {
		w.expect(w.do("PATCH", "/v1/projects/demo/jump-hosts/gate", w.token, fmt.Sprintf(`{"env":{"v%d":%q}}`, i, strings.Repeat("x", 50<<10)),
			"If-Match", "*", "Content-Type", "application/merge-patch+json"), want)
	}
}
