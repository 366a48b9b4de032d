package api_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestARefusalByTheQuotaTellsOfTheRecycleBin(t *testing.T) {
	t.Parallel()
	// A project was full although its list was empty: all of it lay in the recycle bin, and
	// the refusal did not say so.
	w := newWorld(t)
	a := w.created("web")
	w.finish(a)
	st, err := w.store.LoadVM(context.Background(), a.ResourceID)
	must(t, err)
	vm := st.VM
	vm.Lifecycle, vm.Holding = hcp.LifecycleBinned, true
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm.ID)}, Epoch: st.Epoch, Seq: st.Seq, VM: &vm})
	w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":1}}`)
	for _, query := range []string{"", "?dry_run=true"} {
		r := w.do("POST", "/v1/projects/demo/vms"+query, w.token, `{"name":"next","image":"debian","flavor":"small"}`, "Idempotency-Key", w.ids.New(hcp.KindCommand))
		if r.status != 429 || !strings.Contains(string(r.body), "VMs in the recycle bin account for 1 of the usage") || !strings.Contains(string(r.body), `"in_bin":1`) {
			t.Errorf("%q: %d: %s", query, r.status, r.body)
		}
	}
}
