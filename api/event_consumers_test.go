package api_test

import (
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/persistence"
)

const demoConsumers = "/v1/projects/demo/event-consumers"

func TestAConsumersPasswordIsShownOnceAndNeverKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const body = `{"name":"billing","types":["vm.stopped","vm.started","vm.stopped"]}`
	dryRun := w.do("POST", demoConsumers+"?dry_run=true", w.token, body)
	first := w.do("POST", demoConsumers, w.token, body, "Idempotency-Key", "k")
	var c v1.EventConsumer
	first.into(t, &c)
	if c.Connection == nil || c.Connection.User != c.ID || c.Start != v1.StartAll || fmt.Sprint(c.Types) != "[vm.started vm.stopped]" {
		t.Fatalf("created %s", first.body)
	}
	for _, r := range []reply{dryRun, w.do("POST", demoConsumers, w.token, body, "Idempotency-Key", "k"), w.do("GET", demoConsumers, w.token, nil),
		w.do("GET", demoConsumers+"/billing", w.token, nil), w.do("GET", demoConsumers+"/"+url.PathEscape(c.LRN), w.token, nil)} {
		if r.status/100 != 2 || !strings.Contains(string(r.body), "billing") || strings.Contains(string(r.body), "password") {
			t.Errorf("status %d: %s", r.status, r.body)
		}
	}
	records, err := w.store.ListRecords(t.Context(), persistence.RecordEventConsumers, "")
	must(t, err)
	if kept := fmt.Sprintf("%s %+v %s", records[0].Body, w.auditOf(first), w.logs); strings.Contains(kept, c.Connection.Password) {
		t.Errorf("the password is in %s", kept)
	}
	for path, token := range map[string]string{"/v1/projects/other": w.other, "/v1/ops": w.ops} {
		w.expect(w.do("GET", path+"/event-consumers/"+c.ID, token, nil), 404)
		w.expect(w.do("DELETE", path+"/event-consumers/"+c.ID, token, nil), 404)
	}
}

func TestInvalidConsumersAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, members := range []string{`"types":[]`, `"types":[""]`, `"types":[">"]`, `"types":["vm.*"]`, `"types":["cluster.changed"]`, `"start":""`} {
		w.expect(w.do("POST", demoConsumers, w.token, `{"name":"a",`+members+`}`), 400)
	}
	w.expect(w.do("POST", "/v1/ops/event-consumers", w.ops, `{"name":"a","types":["cluster.changed"]}`), 201)
	w.expect(w.do("POST", "/v1/ops/event-consumers", w.ops, `{"name":"a"}`), 409, "name_taken")
	w.expect(w.do("POST", demoConsumers, graphWorld{world: w}.tokenWith("blind", "event_consumer.write"), `{"name":"a"}`), 403, "event.read")
}

func TestConcurrentCreatesFillTheLimitExactly(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var requests sync.WaitGroup
	for i := range 2 * eventconsumer.Max {
		requests.Go(func() {
			if r := w.do("POST", demoConsumers, w.token, fmt.Sprintf(`{"name":"c%d"}`, i)); r.status != 201 && r.problem(t).Reason != "too_many_consumers" {
				t.Errorf("status %d: %s", r.status, r.body)
			}
		})
	}
	requests.Wait()
	var page v1.Page[v1.EventConsumer]
	if w.do("GET", demoConsumers, w.token, nil).into(t, &page); len(page.Items) != eventconsumer.Max {
		t.Errorf("the project has %d consumers", len(page.Items))
	}
}

func TestConsumersEndWithTheirProject(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.expect(w.do("POST", "/v1/projects/other/event-consumers", w.other, `{"name":"a"}`), 201)
	w.expect(w.do("POST", "/v1/ops/event-consumers", w.ops, `{"name":"a"}`), 201)
	w.expect(w.do("POST", demoConsumers, w.token, `{"name":"a"}`), 201)
	w.expect(w.do("DELETE", demoConsumers+"/a", w.token, nil), 204)
	w.expect(w.do("DELETE", "/v1/ops/projects/other", w.ops, nil), 204)
	w.expect(w.do("DELETE", "/v1/ops/projects/demo", w.ops, nil), 204)
	records, err := w.store.ListRecords(t.Context(), persistence.RecordEventConsumers, "")
	if err != nil || len(records) != 1 || records[0].ID != "ops" {
		t.Errorf("left: %+v, %v", records, err)
	}
}
