package api_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/persistence"
)

const mergePatch = "application/merge-patch+json"

// S4: a merge patch was handled as plain JSON, so null was ignored and objects were replaced.
func TestEveryPatchRouteTakesMergePatches(t *testing.T) {
	t.Parallel()
	for _, route := range api.Routes() {
		if route.Method != "PATCH" {
			continue
		}
		t.Run(route.ID, func(t *testing.T) {
			t.Parallel()
			w := unchanging(t)
			vm := w.created("web")
			path, token := w.concrete(route, "demo", string(vm.ResourceID), ""), w.token
			if route.Scope == hcp.ScopeOps {
				token = w.ops
			}
			patch := func(query, body string) reply {
				return w.do("PATCH", path+query, token, body, "Content-Type", mergePatch, "If-Match", "*")
			}
			before := w.do("GET", path, token, nil)
			if !strings.Contains(before.header.Get("Accept-Patch"), mergePatch) {
				t.Errorf("GET has no Accept-Patch: %v", before.header)
			}
			if r := patch("", `{}`); r.status != 200 || string(r.body) != string(before.body) || len(w.auditOf(r)) != 1 {
				t.Errorf("{} turned %s into %d %s", before.body, r.status, r.body)
			}
			for _, body := range []string{`null`, `[]`, `"a"`, `{"unknown":null}`, `{"unknown":{}}`} {
				if r := patch("", body); r.status != 400 {
					t.Errorf("%s: %d %s", body, r.status, r.body)
				}
			}
			for field := range reflect.TypeOf(route.Body).Fields() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				r := patch("?dry_run=true", fmt.Sprintf(`{%q:null}`, name))
				if _, canReset := field.Tag.Lookup("reset"); canReset && r.status != 200 {
					t.Errorf("null for %s: %d %s", name, r.status, r.body)
				} else if !canReset && (r.status != 400 || r.problem(t).Errors[0].Pointer != "/"+name) {
					t.Errorf("null for the required %s: %d %s", name, r.status, r.body)
				}
				if member := objectMember(field.Type); member != "" {
					if r := patch("?dry_run=true", fmt.Sprintf(`{%q:{%q:null}}`, name, member)); r.status != 200 {
						t.Errorf("null inside %s: %d %s", name, r.status, r.body)
					}
				}
			}
			if after := w.do("GET", path, token, nil); string(after.body) != string(before.body) {
				t.Errorf("the resource changed from %s to %s", before.body, after.body)
			}
		})
	}
}

// objectMember returns a valid member name if values of the type are JSON objects.
func objectMember(t reflect.Type) (name string) {
	switch t.Kind() {
	case reflect.Pointer:
		return objectMember(t.Elem())
	case reflect.Map:
		return "key"
	case reflect.Struct:
		name, _, _ = strings.Cut(t.Field(0).Tag.Get("json"), ",")
	}
	return name
}

// S4: the same bytes mean something else under the other media type.
func TestIdempotencyKeysTellPatchMediaTypesApart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	const body = `{"labels":{"a":"b"}}`
	patch := func(key, media string) reply {
		return w.do("PATCH", "/v1/projects/demo/vms/web", w.token, body,
			"Content-Type", media, "If-Match", "*", "Idempotency-Key", key)
	}
	types := []string{"application/json", mergePatch}
	for _, media := range types {
		other := types[1-slices.Index(types, media)]
		patch(media, media)
		if r := patch(media, media); r.header.Get("Idempotent-Replayed") != "true" {
			t.Errorf("%s was not replayed: %d %s", media, r.status, r.body)
		}
		if r := patch(media, other); r.status == 200 || r.problem(t).Code != hcp.CodeIdempotencyKeyReused {
			t.Errorf("%s with the key of %s: %d %s", other, media, r.status, r.body)
		}
	}

	// Earlier releases computed this fingerprint for both media types.
	path := "/v1/projects/" + string(w.project.ID) + "/vms/web"
	sum := sha256.Sum256([]byte("PATCH\n" + path + "\n\n" + body))
	w.commit(persistence.Commit{Key: &persistence.IdempotencyRecord{
		IdempotencyKey: hcp.IdempotencyKey{Principal: "alice", Project: w.project.ID, Method: "PATCH", Path: path,
			Key: "old", Fingerprint: hex.EncodeToString(sum[:])},
		Status: 200, Body: patch("new", mergePatch).body,
		CreatedAt: w.clock.Now().Add(-time.Hour), ExpiresAt: w.clock.Now().Add(time.Hour),
	}})
	for _, media := range types {
		if r := patch("old", media); r.header.Get("Idempotent-Replayed") != "true" {
			t.Errorf("%s with a key of an earlier release: %d %s", media, r.status, r.body)
		}
	}
}
