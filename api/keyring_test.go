package api_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// watchedKeyring looks at the open calls in the moment in which the key changes.
type watchedKeyring struct {
	keyring
	store persistence.Store
	found *[]hcp.OpenCall
}

func (k watchedKeyring) Rotate(ctx context.Context) (id string, err error) {
	*k.found, err = k.store.StaleCalls(ctx, time.Now().Add(24*time.Hour), 10)
	return "file:2", err
}

// A process that died between the change of the key and the commit of its row left a
// key that was changed and nothing in the log.
func TestTheKeyChangesOnlyWhenTheLogKnowsOfTheCall(t *testing.T) {
	t.Parallel()
	var found []hcp.OpenCall
	w := newWorld(t, func(d *api.Deps) {
		d.Keyring = watchedKeyring{store: d.Store, found: &found}
	})
	if r := w.do("POST", "/v1/ops/system/rotate-key", w.ops, map[string]any{"reason": "old"}); r.status != 200 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if len(found) != 1 || found[0].Record.Action != "ops.system.key" || found[0].Record.Result != hcp.AuditUnknown {
		t.Errorf("while the key changes the log knows of %+v", found)
	}
	eventually(t, "the marker goes when the row is there", func() bool {
		left, err := w.store.StaleCalls(t.Context(), time.Now().Add(24*time.Hour), 10)
		must(t, err)
		return len(left) == 0
	})
}
