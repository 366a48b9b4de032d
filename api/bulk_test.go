package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// A call about many VMs that was cut behind its items must not make them twice when it is repeated.
func TestABulkThatWasCutGoesOnWithTheSameItems(t *testing.T) {
	t.Parallel()
	faults := &fault.Store{}
	w := newWorld(t, func(d *api.Deps) {
		faults = fault.Wrap(d.Store)
		d.Store = faults
	})
	faults.Add(fault.Rule{Method: "Commit", Match: func(c persistence.Commit) bool {
		return len(c.Records) == 1 && c.Records[0].Kind == persistence.RecordBulk && c.Records[0].Version == 1
	},
		Nth: 1, Times: 1, Err: hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the database does not answer")})
	const path, body = "/v1/projects/demo/bulk/create", `{"count":5,"vm":{"name":"many","image":"debian","flavor":"small"}}`
	if r := w.do("POST", path, w.token, body, "Idempotency-Key", "k"); r.status != 503 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if r := w.do("POST", path, w.token, `{"count":4,"vm":{"name":"many","image":"debian","flavor":"small"}}`, "Idempotency-Key", "k"); r.problem(t).Code != hcp.CodeIdempotencyKeyReused {
		t.Errorf("another request with the key answered %d: %s", r.status, r.body)
	}
	var b v1.Bulk
	r := w.do("POST", path, w.token, body, "Idempotency-Key", "k")
	r.into(t, &b)
	all, err := w.store.ListVMs(t.Context(), persistence.VMFilter{Project: w.project.ID, Page: persistence.Page{Limit: 100}})
	must(t, err)
	if r.status != 202 || b.Failed != 0 || len(b.Items) != 5 || len(all) != 5 || len(w.owner.commands()) != 5 {
		t.Errorf("answered %d, %d VMs after %d commands: %s", r.status, len(all), len(w.owner.commands()), r.body)
	}
	if r := w.do("GET", "/v1/projects/other/bulk/"+string(b.ID), w.other, nil); r.status != 404 {
		t.Errorf("another project sees it: %d", r.status)
	}
}
