package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// G09: of two people who changed one VM the later one undid the other's change
// without knowing it.
func TestG09_OfTwoChangesOfOneReadingOneIsRefused(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	vm := w.P.Made(t, "web", harness.With("power", "stopped"))
	path := "/vms/" + string(vm.ID)
	etag := w.P.Get(path).Header.Get("ETag")
	patch := func(header map[string]string, text string) harness.Response {
		return w.P.Do(w.Context(), harness.Request{Method: http.MethodPatch, Path: path, Body: map[string]any{"description": text}, Header: header})
	}
	answers := make([]harness.Response, 2)
	parallel(2, func(i int) { answers[i] = patch(map[string]string{"If-Match": etag}, name("of", i)) })
	winner := 0
	if answers[1].Status == http.StatusOK {
		winner = 1
	}
	if a, b := answers[winner], answers[1-winner]; a.Status != http.StatusOK || b.Status != http.StatusPreconditionFailed {
		t.Errorf("answered %s and %s", a, b)
	}
	if got := w.P.VM(t, string(vm.ID)); got.Description != name("of", winner) {
		t.Errorf("the VM has %q", got.Description)
	}
	if r := patch(nil, "blind"); r.Status != http.StatusPreconditionRequired {
		t.Errorf("without If-Match: %s", r)
	}
}

// G11: each kind of hypervisor had errors of its own. Whatever the hypervisor says, a
// caller sees a code of the catalogue, whether it is worth a repetition, and a trace.
func TestG11_EveryFaultOfAHypervisorIsOneOfTheCatalogue(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		on.Env = map[string]string{}
		w := system(t, on)
		for i, fault := range []struct {
			code string
			want []hcp.Code
		}{
			{"500", []hcp.Code{hcp.CodeInternal}},
			{"no_capacity", []hcp.Code{hcp.CodeNoCapacity}},
			{"locked", []hcp.Code{hcp.CodeProviderUnavailable, hcp.CodeProviderTimeout}},
			{"forbidden", []hcp.Code{hcp.CodeProviderUnavailable, hcp.CodeProviderTimeout}},
		} {
			// The remaining faults are retried until a deadline. The earlier ones run without short
			// deadlines, which a busy machine would turn into PROVIDER_TIMEOUT. The undo keeps its
			// default, because after a call that the deadline cut it waits for the cluster's settle time.
			if fault.code == "locked" {
				on.Env["HCP_JOBS__STEP_TIMEOUT"], on.Env["HCP_JOBS__JOB_TIMEOUT"] = "3s", "6s"
				w.Kill()
				w.Restart()
			}
			ok(t, w.Sim.Fail(t.Context(), simapi.OpClone, fault.code, 1000))
			a := w.P.Create(t, name("web", i))
			j := w.P.Ends(t, a.JobID, 2*time.Minute)
			ok(t, w.Sim.Clear(t.Context()))
			if j.Error == nil || j.TraceID == "" {
				t.Errorf("%s: the job ended %s without an error or a trace", fault.code, j.State)
				continue
			}
			if entry := j.Error.Code.Entry(); !slices.Contains(fault.want, j.Error.Code) || !j.Error.Code.Known() || j.Error.Retryable != entry.Retryable {
				t.Errorf("%s: %+v", fault.code, j.Error)
			}
		}
	})
}

// H17: a reader that read slowly held the others up, or lost events without a word.
func TestH17_ASlowReaderIsCutOffAndNobodyWaits(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.Ready.URL, "http://"))
	ok(t, err)
	defer conn.Close()
	ok(t, conn.(*net.TCPConn).SetReadBuffer(1))
	fmt.Fprintf(conn, "GET /v1/projects/demo/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", w.Ready.Token)
	first := make([]byte, 12)
	_, err = io.ReadFull(conn, first)
	ok(t, err)
	var quick capture
	go io.Copy(&quick, openStream(t, w.Ready.URL, w.Ready.Token, w.Ready.Project))
	// The slow one reads a byte a second, while the project is busy; the quick one hears
	// of each job soon.
	slow := time.NewTicker(time.Second)
	defer slow.Stop()
	vm := w.P.Made(t, "web", harness.With("power", "stopped"))
	isCut := false
	var longest time.Duration
	for began := time.Now(); !isCut && time.Since(began) < 5*time.Minute; {
		a := harness.Accepted(t, w.P.Post("/vms/"+string(vm.ID)+"/refresh", "", nil))
		w.P.Succeeds(t, a.JobID, 30*time.Second)
		ended := time.Now()
		harness.Eventually(t, time.Minute, "the quick reader hears of the job", func() string {
			if !strings.Contains(string(quick.bytes()), string(a.JobID)) {
				return "not yet"
			}
			return ""
		})
		longest = max(longest, time.Since(ended))
		select {
		case <-slow.C:
			_, err := conn.Read(first[:1])
			isCut = err != nil || strings.Contains(w.Log(), "event stream closed")
		default:
		}
	}
	testenv.CheckSpeed(t, "the slowest event of the quick reader", longest, 5*time.Second)
	if !isCut {
		t.Fatal("the slow reader was never cut off")
	}
	ok(t, conn.SetReadDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("its connection is open")
	}
}
