package activator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// world has replicas that are real HTTP servers on pipes, so that the time of a test can be virtual.
type world struct {
	*App
	t    *testing.T
	spec workload.App
}

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{App: New(clock.Real(), func() {}), t: t}
		w.spec.Limits = workload.Limits{Max: 5, Concurrency: 2, TimeoutSeconds: 30, StartSeconds: 10, IdleSeconds: 60}
		w.split(map[string]int{"a": 100})
		test(w)
	})
}

func (w *world) split(percents map[string]int) {
	w.spec.Revisions = map[string]workload.Revision{}
	for key, percent := range percents {
		w.spec.Revisions[key] = workload.Revision{Percent: percent, IsCandidate: percent == 0}
	}
	w.Configure(w.spec)
}

type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p pipes) Close() error { close(p.closed); return nil }

func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

// start adds a healthy replica, which answers with its name and the body after the time in the query.
func (w *world) start(key, name string) *Replica {
	return w.startWith(key, func(out http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		work, _ := time.ParseDuration(r.URL.RawQuery)
		select {
		case <-time.After(work):
		case <-r.Context().Done():
		}
		_, _ = fmt.Fprint(out, name, string(body))
	})
}

func (w *world) startWith(key string, handler http.HandlerFunc) *Replica {
	listener, server := pipes{make(chan net.Conn, 100), make(chan struct{})}, &http.Server{Handler: handler}
	go func() { _ = server.Serve(listener) }()
	replica := w.Add(key, "10.0.0.1:80", func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		listener.conns <- far
		return near, nil
	})
	w.t.Cleanup(func() {
		replica.Remove()
		_ = server.Close()
	})
	replica.SetHealthy(true)
	return replica
}

// send returns a function that waits for the status and the body.
func (w *world) send(work string) func() string {
	response := httptest.NewRecorder()
	var done sync.WaitGroup
	done.Go(func() { w.ServeHTTP(response, httptest.NewRequest("POST", "/?"+work, strings.NewReader("!"))) })
	synctest.Wait()
	return func() string {
		done.Wait()
		return fmt.Sprint(response.Code, " ", strings.TrimSpace(response.Body.String()))
	}
}

func (w *world) expect(what string, got, want any) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRequestsWaitForAColdStartAndScaleTheRevision(t *testing.T) {
	inWorld(t, func(w *world) {
		w.expect("replicas without requests", w.Wanted("a"), 0)
		answers := []func() string{w.send("1s"), w.send("1s"), w.send("1s")}
		w.expect("replicas for three requests", w.Wanted("a"), 2)
		<-time.After(3 * time.Second)
		first := w.start("a", "one")
		w.expect("the requests of one replica", first.State().Running, 2)
		for _, answer := range answers {
			w.expect("the answer", answer(), "200 one!")
		}
		<-time.After(58 * time.Second)
		w.expect("replicas before the idle time", w.Wanted("a"), 2)
		<-time.After(time.Second)
		w.expect("replicas a minute after the peak", w.Wanted("a"), 1)
		<-time.After(time.Second)
		w.expect("replicas a minute after the last request", w.Wanted("a"), 0)
	})
}

func TestALongRequestKeepsItsReplica(t *testing.T) {
	inWorld(t, func(w *world) {
		w.spec.Limits.IdleSeconds = 1
		w.Configure(w.spec)
		w.start("a", "one")
		answer := w.send("20s")
		<-time.After(19 * time.Second)
		w.expect("replicas", w.Wanted("a"), 1)
		w.expect("the answer", answer(), "200 one!")
	})
}

func TestTheQueueIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		var last func() string
		for range MaxWaiting {
			last = w.send("")
		}
		w.expect("replicas", w.Wanted("a"), 5)
		w.expect("one more", w.send("")(), "429 "+errFull.Error())
		w.expect("after the start timeout", last(), "503 "+errNoneYet.Error())
		synctest.Wait()
		w.expect("rejected", w.Metrics()[workload.MetricRejected], int64(MaxWaiting+1))
		<-time.After(time.Minute)
		w.expect("replicas afterwards", w.Wanted("a"), 0)
	})
}

func TestASplitIsExactAndACandidateGetsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.split(map[string]int{"a": 97, "b": 3, "c": 0})
		counts := map[string]int{}
		for _, key := range []string{"a", "b", "c"} {
			w.start(key, key)
		}
		for range 200 {
			counts[w.send("")()]++
		}
		w.expect("the answers", fmt.Sprint(counts), "map[200 a!:194 200 b!:6]")
		w.expect("the candidate is ready for the load of both", w.Wanted("c"), 2)
	})
}

func TestWaitingRequestsFollowASwitchAndRunningOnesFinish(t *testing.T) {
	inWorld(t, func(w *world) {
		old := w.start("a", "old")
		answers := []func() string{w.send("5s"), w.send("5s"), w.send("")}
		w.split(map[string]int{"a": 100, "b": 0})
		w.start("b", "new")
		w.split(map[string]int{"b": 100})
		w.expect("the waiting request", answers[2](), "200 new!")
		w.expect("the requests of the old replica", old.State().Running, 2)
		w.expect("a running request", answers[0](), "200 old!")
		w.expect("the other", answers[1](), "200 old!")
	})
}

func TestOnlyARequestThatWasNotSentGoesToAnotherReplica(t *testing.T) {
	inWorld(t, func(w *world) {
		dead := w.Add("a", "10.0.0.2:80", func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED })
		dead.SetHealthy(true)
		good := w.start("a", "good")
		w.expect("the answer", w.send("")(), "200 good!")
		w.expect("the dead replica", dead.State(), State{})

		good.Retire()
		calls := 0
		w.startWith("a", func(http.ResponseWriter, *http.Request) {
			calls++
			panic(http.ErrAbortHandler)
		})
		w.expect("the status", w.send("")()[:3], "502")
		w.expect("the calls", calls, 1)
	})
}

func TestATimeoutRetiresOnlyAFunctionsReplica(t *testing.T) {
	for _, source := range []*workload.Source{nil, {}} {
		inWorld(t, func(w *world) {
			w.spec.Revisions["a"] = workload.Revision{Percent: 100, Source: source}
			w.Configure(w.spec)
			replica := w.start("a", "one")
			w.expect("the status", w.send("1h")()[:3], "504")
			w.expect("retired", replica.State().IsRetired, source != nil)
		})
	}
}

func TestAFunctionKeepsItsSlotAfterItsClientHasLeft(t *testing.T) {
	inWorld(t, func(w *world) {
		w.spec.Revisions["a"] = workload.Revision{Percent: 100, Source: &workload.Source{}}
		w.Configure(w.spec)
		replica := w.start("a", "one")
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		go w.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/?10s", nil))
		<-time.After(9 * time.Second)
		w.expect("the requests while the handler runs", replica.State().Running, 1)
		<-time.After(2 * time.Second)
		w.expect("the requests afterwards", replica.State().Running, 0)
	})
}

func TestAClientCannotPassForATrigger(t *testing.T) {
	inWorld(t, func(w *world) {
		var seen []string
		w.startWith("a", func(out http.ResponseWriter, r *http.Request) {
			h := r.Header
			fields := []string{h.Get(TriggerHeader), r.Host, r.RequestURI, h.Get("X-Forwarded-For"), h.Get("X-Forwarded-Proto")}
			seen = append(seen, strings.Join(fields, "|"))
			out.WriteHeader(http.StatusFound)
		})
		request := httptest.NewRequest("GET", "/a%2Fb//c?x=1;y=%zz", nil)
		request.Header = http.Header{TriggerHeader: {"queue"}, "X-Forwarded-For": {"198.51.100.7"}, "X-Forwarded-Proto": {"https"}}
		w.ServeHTTP(httptest.NewRecorder(), request)
		w.expect("the request", seen[0], "|example.com|/a%2Fb//c?x=1;y=%zz|198.51.100.7, 192.0.2.1|https")

		err := w.Invoke(w.t.Context(), "queue", nil)
		w.expect("the trigger", strings.HasPrefix(seen[1], "queue|"), true)
		w.expect("a redirect is a failed run", err != nil && !errors.Is(err, ErrNotRun), true)
	})
}

func TestAnInvocationWithoutAReplicaHasNotRun(t *testing.T) {
	inWorld(t, func(w *world) {
		w.expect("not run", errors.Is(w.Invoke(w.t.Context(), "queue", nil), ErrNotRun), true)
	})
}
