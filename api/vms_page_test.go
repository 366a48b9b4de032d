package api_test

import (
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

type countedDecodes struct {
	persistence.Store
	persistence.StoredVMs
	count atomic.Int64
}

func (s *countedDecodes) DecodeVM(row persistence.StoredVM) (hcp.Known, error) {
	s.count.Add(1)
	return s.StoredVMs.DecodeVM(row)
}

func TestCachedListFollowsChangesByOtherNodes(t *testing.T) {
	t.Parallel()
	store := &countedDecodes{}
	w := newWorld(t, func(d *api.Deps) {
		store.Store, store.StoredVMs, d.Store = d.Store, d.Store.(persistence.StoredVMs), store
	})
	w.deps.Store = struct{ persistence.Store }{store.Store}
	uncached := w.at(w.secondGateway())
	const path = "/v1/projects/demo/vms"
	var previous reply
	expect := func(step string, decodes int64) {
		t.Helper()
		store.count.Store(0)
		list := w.do("GET", path, w.token, nil)
		if got := store.count.Load(); got != decodes {
			t.Errorf("%s: %d VMs were decoded, want %d", step, got, decodes)
		}
		if (string(list.body) == string(previous.body)) != (list.header.Get("ETag") == previous.header.Get("ETag")) {
			t.Errorf("%s: only one of the body and the ETag changed", step)
		}
		previous = list
		for _, query := range []string{"", "?order_by=name", "?state=creating", "?filter=" + url.QueryEscape("state != deleted")} {
			got, want := w.do("GET", path+query, w.token, nil), uncached.do("GET", path+query, w.token, nil)
			if got.status != 200 || string(got.body) != string(want.body) {
				t.Errorf("%s, %q: got\n%s\nwant\n%s", step, query, got.body, want.body)
			}
		}
	}
	expect("empty", 0)
	web := uncached.created("web")
	uncached.created("db")
	expect("created", 2)
	expect("unchanged", 0)

	ctx, owner, later := t.Context(), persistence.Governor{Cluster: w.cluster.ID, Epoch: 1}, w.clock.Now().Add(time.Second)
	must(t, w.store.PutObserved(ctx, owner, []hcp.Observed{{VM: web.ResourceID, Cluster: w.cluster.ID, Host: "h1", Power: hcp.PowerRunning, At: later}}))
	expect("observed", 1)
	must(t, w.store.PutReachability(ctx, owner, hcp.Reachability{Reachable: true, LastGoodAt: later}))
	expect("probed", 0)
	must(t, w.store.PutReachability(ctx, owner, hcp.Reachability{Reachable: true, Unreached: []string{"h1"}}))
	expect("host down", 2)
	must(t, w.store.PutReachability(ctx, owner, hcp.Reachability{Reason: "unreachable", ChangedAt: later}))
	expect("cluster down", 2)

	// Projects share the cache and the response buffers.
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			own, other := w.do("GET", path, w.token, nil), w.do("GET", "/v1/projects/other/vms", w.other, nil)
			if string(own.body) != string(previous.body) || string(other.body) != `{"items":[],"next_page_token":""}` {
				t.Errorf("the project got %s, and another project got %s", own.body, other.body)
			}
		})
	}
	readers.Wait()
}

func TestListIsCompleteWhenAnUnreadRequestBodyClosesTheConnection(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	const path = "/v1/projects/demo/vms"
	want, got := w.do("GET", path, w.token, nil), w.do("GET", path, w.token, strings.Repeat(" ", 1<<20+1))
	if got.status != 200 || string(got.body) != string(want.body) {
		t.Errorf("got %d %q, want %s", got.status, got.body, want.body)
	}
}
