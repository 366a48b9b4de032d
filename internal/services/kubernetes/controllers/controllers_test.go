package controllers

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestAWriteThatFailsOrHangsStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Int32
		w := New(nil, nil, clock.Real(), slog.New(slog.DiscardHandler)).newWriter(new(sync.WaitGroup))
		w.send = func(ctx context.Context, next write) error {
			switch next.what {
			case "hang":
				<-ctx.Done()
			case "fail":
				return errors.New("the webhook refuses")
			}
			sent.Add(1)
			return nil
		}
		var writes []write
		for _, what := range []string{"hang", "fail", "work"} {
			writes = append(writes, write{writeID: writeID{lane: baseLane, what: what}})
		}
		for range 10 {
			w.start(t.Context(), writes)
			time.Sleep(time.Second)
		}
		expect(t, sent.Load(), 1)
		expect(t, w.conditions(writes), []protocol.Condition{
			{Type: "base_objects_failed", Reason: "write_failed", Message: "cannot fail: the webhook refuses"},
		})
		expect(t, w.conditions(writes[2:]), nil)
	})
}

func TestAPartialReadingIsNotReported(t *testing.T) {
	var isBroken atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isBroken.Load() && r.URL.Path == services.all() {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = io.WriteString(w, `{"items": []}`)
	}))
	t.Cleanup(server.Close)
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)
	c := New(kubeapi.New(server.URL, nil, nil), nil, clock.Real(), slog.New(slog.DiscardHandler))
	c.Configure(1, k8s.Config{})
	r, w := &reader{api: c.api, tasks: &tasks}, c.newWriter(&tasks)
	for _, fails := range []bool{false, true, false} {
		isBroken.Store(fails)
		c.pass(t.Context(), r, w, input{})
		cluster, _ := c.Status()
		expect(t, cluster == nil, fails)
	}
}

func TestAnOldReadingIsNotReported(t *testing.T) {
	c := New(nil, nil, clock.Real(), nil)
	c.result.Store(&result{cluster: &k8s.Cluster{}, readAt: c.clock.Mono() - 2*maxReadingAge})
	cluster, conditions := c.Status()
	expect(t, cluster, nil)
	expect(t, conditions[0].Type, "controllers_stalled")
}
