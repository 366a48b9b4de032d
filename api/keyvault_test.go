package api_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

func TestASecretIsWithheldUnlessItsReadIsAudited(t *testing.T) {
	t.Parallel()
	var store *fault.Store
	w := kindWorld(t, func(d *api.Deps) {
		store = fault.Wrap(d.Store)
		d.Store = store
	})
	const path = "/v1/projects/demo/secrets/s/value"
	w.do("POST", "/v1/projects/demo/secrets", w.token, `{"name":"s","value":"hunter2"}`)
	auditsARead := func(c persistence.Commit) bool {
		return slices.ContainsFunc(c.Audit, func(r hcp.AuditRecord) bool { return r.Action == "secret.read_value" })
	}
	for _, failure := range []error{persistence.ErrUnknownOutcome, hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the disk is full")} {
		store.Add(fault.Rule{Method: "Commit", Match: auditsARead, Nth: 1, Err: failure})
		if got := w.do("GET", path, w.token, nil); got.status != 503 || bytes.Contains(got.body, []byte("hunter2")) {
			t.Errorf("with %v: got %d %s", failure, got.status, got.body)
		}
	}
	got := w.do("GET", path, w.token, nil)
	if !bytes.Contains(got.body, []byte("hunter2")) {
		t.Fatalf("got %d %s", got.status, got.body)
	}
	w.oneCallRow(got, "secrets.value", "alice", "ok")
}
