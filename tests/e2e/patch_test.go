package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const mergePatch = "application/merge-patch+json"

func patchAs(t *testing.T, c *harness.Client, path, media, body string) harness.Response {
	return c.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: path, Body: []byte(body),
		Header: map[string]string{"Content-Type": media, "If-Match": "*"}})
}

// S4: null was ignored and objects were replaced under the media type of RFC 7396.
func TestMergePatchMergesAndResets(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	done(t, w.Ops.Post("/v1/ops/policies", "", map[string]any{"name": "p", "deny": "false"}))
	const (
		plain   = "application/json"
		vm      = "/vms/web"
		cluster = "/v1/ops/clusters/local-sim"
		image   = "/v1/ops/images/tiny"
		policy  = "/v1/ops/policies/p"
	)
	// The steps build on each other. An empty want means that the field is absent or empty.
	for _, s := range []struct{ path, media, body, field, want string }{
		{vm, plain, `{"labels":{"keep":"1","drop":"1"}}`, "labels", `{"drop":"1","keep":"1"}`},
		{vm, mergePatch, `{"labels":{"tier":"web","drop":null,"absent":null}}`, "labels", `{"keep":"1","tier":"web"}`},
		{vm, mergePatch, `{"labels":{},"description":"d"}`, "labels", `{"keep":"1","tier":"web"}`},
		{vm, plain, `{"labels":{"only":"1"}}`, "labels", `{"only":"1"}`},
		{vm, mergePatch, `{"labels":null}`, "labels", ``},
		{vm, mergePatch, `{"description":null}`, "description", ``},
		{vm, mergePatch, `{"expires_at":"2999-01-01T00:00:00Z"}`, "expires_at", `"2999-01-01T00:00:00Z"`},
		{vm, plain, `{"expires_at":null}`, "expires_at", `"2999-01-01T00:00:00Z"`},
		{vm, mergePatch, `{"expires_at":null}`, "expires_at", ``},
		{vm, mergePatch, `{"reconcile":{"power":"revert"},"deletion_protection":true}`, "deletion_protection", `true`},
		{vm, mergePatch, `{"reconcile":{},"deletion_protection":null}`, "reconcile", `{"power":"revert"}`},
		{vm, mergePatch, `{"reconcile":{"power":null}}`, "reconcile", `{"power":"report"}`},
		{vm, mergePatch, `{}`, "deletion_protection", ``},
		{cluster, plain, `{"options":{"settle_time":"1s","without":"uefi"}}`, "options", `{"settle_time":"1s","without":"uefi"}`},
		{cluster, mergePatch, `{"options":{"without":null,"concurrency":"4"}}`, "options", `{"concurrency":"4","settle_time":"1s"}`},
		{cluster, mergePatch, `{"options":null}`, "options", ``},
		{image, mergePatch, `{"os":"windows","min_disk_gib":1}`, "os", `"windows"`},
		{image, mergePatch, `{"min_disk_gib":null}`, "min_disk_gib", ``},
		{image, mergePatch, `{"os":null}`, "os", `"linux"`},
		{"/v1/ops/flavors/tiny", mergePatch, `{"retired":true}`, "retired", `true`},
		{"/v1/ops/flavors/tiny", mergePatch, `{"retired":null}`, "retired", ``},
		{"/v1/ops/projects/other", mergePatch, `{"bin_hours":5}`, "bin_hours", `5`},
		{"/v1/ops/projects/other", mergePatch, `{"bin_hours":null}`, "bin_hours", ``},
		{policy, mergePatch, `{"actions":["vm.stop"],"mode":"off"}`, "actions", `["vm.stop"]`},
		{policy, mergePatch, `{"actions":null}`, "actions", `["vm.create"]`},
		{policy, mergePatch, `{"mode":null}`, "mode", `"enforce"`},
	} {
		client := w.Ops
		if s.path == vm {
			client = w.P
		}
		done(t, patchAs(t, client, s.path, s.media, s.body))
		var fields map[string]json.RawMessage
		ok(t, client.Get(s.path).Into(&fields))
		got := string(fields[s.field])
		if got == `{}` || got == `""` || got == `0` || got == `false` {
			got = ""
		}
		if got != s.want {
			t.Errorf("after %s %s, %s is %s, want %s", s.media, s.body, s.field, got, s.want)
		}
	}
	for path, body := range map[string]string{policy: `{"actions":[]}`, cluster: `{"credentials":null}`, image: `{"orgs":[null]}`} {
		if r := patchAs(t, w.Ops, path, mergePatch, body); r.Status != 400 || !strings.Contains(string(r.Body), `"pointer"`) {
			t.Errorf("%s: %s", body, r)
		}
	}
}

// A plain PATCH with If-Match: * failed with 412 if another update overtook it.
func TestUnconditionalUpdatesDoNotFailEachOther(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	parallel(32, func(i int) {
		if r := patchAs(t, w.P, "/vms/web", "application/json", fmt.Sprintf(`{"description":"%d"}`, i)); r.Status != http.StatusOK {
			t.Errorf("update %d: %s", i, r)
		}
	})
}

// S4: concurrent merge patches must neither overwrite nor fail each other.
func TestConcurrentMergePatchesAllTakeEffect(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	const cluster = "/v1/ops/clusters/local-sim"
	keys := []string{"concurrency", "concurrency.create", "concurrency.start", "concurrency.stop", "concurrency.delete"}
	parallel(len(keys), func(i int) {
		for _, r := range []harness.Response{
			patchAs(t, w.P, "/vms/web", mergePatch, fmt.Sprintf(`{"labels":{%q:"4"}}`, keys[i])),
			patchAs(t, w.Ops, cluster, mergePatch, fmt.Sprintf(`{"options":{%q:"4"}}`, keys[i])),
			patchAs(t, w.Ops, "/v1/ops/projects/other", mergePatch, fmt.Sprintf(`{"bin_hours":%d}`, i)),
		} {
			if r.Status != http.StatusOK {
				t.Errorf("writer %d: %s", i, r)
			}
		}
	})
	var view hcp.ClusterView
	ok(t, w.Ops.Get(cluster).Into(&view))
	labels := w.P.VM(t, "web").Labels
	for _, key := range keys {
		if labels[key] == "" || view.Options[key] == "" {
			t.Errorf("%s is missing from the labels %v or the options %v", key, labels, view.Options)
		}
	}
}
