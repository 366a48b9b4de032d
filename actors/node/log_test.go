package node

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

// lines gathers what is logged from all goroutines.
type lines struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(b)
}

func (l *lines) said() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}

// A line about a job named its VM at best: nobody could tell whose call it was, or find the
// same job's lines at another node.
func TestEachLineAboutAJobHasItsIDs(t *testing.T) {
	out := &lines{}
	b := newGround(t)
	b.log = slog.New(correlate.Handler(slog.NewJSONHandler(out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	b.start()
	t.Cleanup(b.stop)
	b.register()
	const secret = "S3CR3T-7f"
	v := b.newVM("web-1")
	var err error
	v.UserData, err = b.sealer.Seal([]byte("password: "+secret), hcp.UserDataContext(v.ID))
	b.must(err)
	b.faults.Set(fault.Rule{Op: "Start", Err: refusedByProvider})
	jobs := map[string]hcp.Job{}
	a := b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}})
	jobs[string(a.Job)] = b.final(a.Job)
	// The store shows the result before the actor hears of its commit, and a stopped actor logs nothing.
	b.eventually("the failed job is logged", func() bool { return strings.Contains(out.said(), "job finished") })
	b.faults.Set()
	b.restart() // the next job is of another activation
	a = b.do(hcp.Command{Verb: hcp.VerbRetry, VM: v.ID, Job: a.Job})
	jobs[string(a.Job)] = b.final(a.Job)

	about := 0
	for line := range strings.Lines(out.said()) {
		var l map[string]any
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		if l["job_id"] == nil || l["level"] == "DEBUG" {
			continue
		}
		about++
		id, _ := l["job_id"].(string)
		j := jobs[id]
		want := map[string]string{"request_id": string(j.Requests[0].RequestID), "trace_id": j.TraceID, "vm": string(v.ID), "cluster": string(b.id)}
		for key, value := range want {
			if l[key] != value {
				t.Errorf("%s is %v, want %s: %s", key, l[key], value, line)
			}
		}
	}
	if about == 0 {
		t.Errorf("no job is told of:\n%s", out.said())
	}
	if strings.Contains(out.said(), secret) {
		t.Error("a secret stands in the log")
	}
}
