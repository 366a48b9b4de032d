package api_test

import (
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// noise publishes n events of a VM of somebody else.
func (w *world) noise(n int) {
	w.t.Helper()
	vm := hcp.VMID(w.ids.New(hcp.KindVM))
	for seq := int64(0); n > 0; seq++ {
		events := make([]hcp.Event, min(n, 500))
		for i := range events {
			events[i] = hcp.Event{ID: hcp.EventID(w.ids.New(hcp.KindEvent)), Type: hcp.EventVMStarted, Subject: "x", Actor: "hcp", Time: w.clock.Now(),
				Org: w.otherOrg.ID, Project: w.otherProject.ID, VM: vm}
		}
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm)}, Epoch: min(1, seq), Seq: seq,
			VM: &hcp.VM{ID: vm, Name: string(vm), Org: w.otherOrg.ID, Project: w.otherProject.ID, Cluster: w.cluster.ID, Zone: w.zone.ID, Lifecycle: hcp.LifecycleActive,
				CreatedAt: w.otherProject.CreatedAt}, Events: events})
		n -= len(events)
	}
	for {
		n, err := w.store.Publish(w.t.Context(), 1000)
		must(w.t, err)
		if n == 0 {
			return
		}
	}
}

// history reads page by page, at most so many pages.
func (w *world) history(path, token string, size, most int) (vms []hcp.VMID, pages int) {
	w.t.Helper()
	for next := ""; pages < most; {
		var page v1.Page[v1.Event]
		r := w.do("GET", fmt.Sprintf("%spage_size=%d&page_token=%s", path, size, url.QueryEscape(next)), token, nil)
		if r.status != 200 {
			w.t.Fatalf("answered %d: %s", r.status, r.body)
		}
		r.into(w.t, &page)
		pages++
		if len(page.Items) > size {
			w.t.Errorf("a page of %d has %d", size, len(page.Items))
		}
		for _, e := range page.Items {
			vms = append(vms, e.VM)
		}
		if next = page.NextPageToken; next == "" {
			return vms, pages
		}
	}
	w.t.Fatalf("more than %d pages", most)
	return nil, 0
}

func TestTheHistoryOfAProjectIsNewestFirstAndItsOwn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const path = "/v1/projects/demo/history?"
	if vms, _ := w.history(path, w.token, 10, 1); len(vms) != 0 {
		t.Errorf("in the beginning: %v", vms)
	}
	var want []hcp.VMID
	for i := range 7 {
		want = append(want, w.created(fmt.Sprintf("vm-%d", i)).ResourceID)
		w.noise([]int{3, 700, 1, 5000, 2, 300, 1}[i])
	}
	slices.Reverse(want)
	for _, size := range []int{1, 2, 3, 7, 1000} {
		if got, _ := w.history(path, w.token, size, 20); !slices.Equal(got, want) {
			t.Errorf("in pages of %d: %v, not %v", size, got, want)
		}
	}
	if got, _ := w.history(path+"types=job.queued&", w.token, 3, 20); !slices.Equal(got, want) {
		t.Errorf("of one type: %v", got)
	}
	if got, _ := w.history(path+"types=vm.started&", w.token, 1000, 20); len(got) != 0 {
		t.Errorf("of a type that only others have: %v", got)
	}
	if got, _ := w.history("/v1/ops/history?", w.ops, 1000, 20); len(got) != 7+6007 {
		t.Errorf("an operator sees %d", len(got))
	}
	if r := w.do("GET", path+"types=made.up", w.token, nil); r.status != 400 {
		t.Errorf("a type that does not exist: %d", r.status)
	}
	var page v1.Page[v1.Event]
	w.do("GET", path+"page_size=2", w.token, nil).into(t, &page)
	if r := w.do("GET", path+"page_size=2&types=job.queued&page_token="+url.QueryEscape(page.NextPageToken), w.token, nil); r.status != 400 {
		t.Errorf("a token of another filter: %d", r.status)
	}
	// What is no longer kept ends the list; a token from before does too.
	for {
		n, err := w.store.PurgeEvents(t.Context(), w.clock.Now().Add(time.Hour))
		must(t, err)
		if n == 0 {
			break
		}
	}
	var after v1.Page[v1.Event]
	w.do("GET", path+"page_size=2&page_token="+url.QueryEscape(page.NextPageToken), w.token, nil).into(t, &after)
	if len(after.Items) != 0 || after.NextPageToken != "" {
		t.Errorf("after the purge: %+v", after)
	}
	if vms, _ := w.history(path, w.token, 10, 1); len(vms) != 0 {
		t.Errorf("after the purge: %v", vms)
	}
}
