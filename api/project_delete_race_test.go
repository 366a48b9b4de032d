package api_test

import (
	"context"
	"net/http"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// A key that was deleted just before the commit of its project's delete was destroyed without force and without its waiting period.
func TestAProjectKeepsAKeyThatIsDeletedDuringItsDelete(t *testing.T) {
	t.Parallel()
	var store *fault.Store
	w := kindWorld(t, func(d *api.Deps) {
		store = fault.Wrap(d.Store)
		d.Store = store
	})
	wantReply(t, w.do("POST", "/v1/projects/demo/keys", w.token, `{"name":"k"}`), http.StatusCreated, "")
	deleteKey := sync.OnceFunc(func() {
		if r := w.do("DELETE", "/v1/projects/demo/keys/k", w.token, nil); r.status >= http.StatusBadRequest {
			t.Errorf("the delete of the key has the status %d", r.status)
		}
	})
	needsEmptyProject := func(c persistence.Commit) bool {
		return len(c.Unused) > 0 && c.Unused[0].Kind == persistence.RecordProject
	}
	store.Add(fault.Rule{Method: "Commit", Match: needsEmptyProject, Hook: func(context.Context) { deleteKey() }})
	wantReply(t, w.do("DELETE", "/v1/ops/projects/demo", w.ops, nil), http.StatusConflict, "has_deleted")
}
