package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func credentials(password string) map[string]any {
	return map[string]any{"credentials": map[string]any{"user": "hcp", "password": password}}
}

// I09: to change a password, jobs had to stop, and a wrong one took the cluster down.
func TestI09_CredentialsChangeUnderLoadAndNoJobFails(t *testing.T) {
	t.Parallel()
	// Former sessions are closed after twice the call timeout.
	w := system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__CALL_TIMEOUT": "8s"}})
	const jobs, every = 200, 50 * time.Millisecond // 20 a second
	answers := make(chan harness.Response, jobs)
	go func() {
		defer close(answers)
		for i := range jobs {
			answers <- w.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i)))
			harness.Pause(every)
		}
	}()
	rotated := make(chan struct{})
	go func() {
		defer close(rotated)
		for i := range 8 {
			password := name("secret", i)
			ok(t, w.Sim.Password(t.Context(), password)) // sessions that are open go on
			if r := w.Ops.Post("/v1/ops/clusters/local-sim/credentials", "", credentials("wrong-"+password)); r.Code() != hcp.CodeProviderUnavailable {
				t.Errorf("a wrong password is taken: %s", r)
			}
			if r := w.Ops.Post("/v1/ops/clusters/local-sim/credentials", "", credentials(password)); r.Status != http.StatusOK {
				t.Errorf("the right password is refused: %s", r)
			}
			// The new driver must have logged in before the password changes again.
			if r := w.Ops.Post("/v1/ops/clusters/local-sim/probe", "", nil); r.Status != http.StatusOK {
				t.Errorf("the probe with the new password failed: %s", r)
			}
			harness.Pause(time.Second)
		}
	}()
	n := 0
	for r := range answers {
		w.P.Succeeds(t, harness.Accepted(t, r).JobID, 120*time.Second)
		n++
	}
	<-rotated
	if n != jobs {
		t.Errorf("%d jobs, want %d", n, jobs)
	}
	harness.Eventually(t, time.Minute, "the sessions of former credentials are closed", func() string {
		s, err := w.Sim.Sessions(t.Context())
		if err != nil {
			return err.Error()
		}
		if s.Sessions > 4 {
			return name("sessions", s.Sessions)
		}
		return ""
	})
}

// H07: a password stood in a log, an error, the audit rows or the database.
func TestH07_APasswordIsNowhereToBeFound(t *testing.T) {
	t.Parallel()
	const secret = "S3CR3T-7f21c0de9b"
	w := system(t, harness.Options{})
	ok(t, w.Sim.Password(t.Context(), "another"))
	for i, endpoint := range []string{"http://127.0.0.1:1", w.Ready.SimURL, w.Ready.URL} { // nobody there, wrong password, something else
		for _, unchecked := range []bool{false, true} {
			body := credentials(secret)
			body["name"], body["driver"], body["endpoint"], body["unchecked"] = name("lab", i), "sim", endpoint, unchecked
			r := w.Ops.Post("/v1/ops/clusters", "", body)
			if r.Err != nil || unchecked != (r.Status == http.StatusCreated) {
				t.Fatalf("register %s: %s", endpoint, r)
			}
			if bytes.Contains(r.Body, []byte(secret)) {
				t.Errorf("the answer shows it: %s", r)
			}
		}
	}
	body := credentials(secret)
	body["name"], body["driver"], body["endpoint"] = secret+"\x00", "sim", []int{1}
	if r := w.Ops.Post("/v1/ops/clusters", "", body); r.Status != http.StatusBadRequest || bytes.Contains(r.Body, []byte(secret)) {
		t.Errorf("a wrong body is answered with %s", r)
	}
	for i := range 3 {
		harness.Eventually(t, time.Minute, "a probe with the password has failed and is recorded", func() string {
			var c hcp.ClusterView
			if r := w.Ops.Get("/v1/ops/clusters/" + name("lab", i)); r.Into(&c) != nil || c.Reachability == nil || c.Reachability.Reason == "" {
				return r.String()
			}
			return ""
		})
	}
	forms := [][]byte{[]byte(secret), []byte(base64.StdEncoding.EncodeToString([]byte(secret)))[:20], []byte(hex.EncodeToString([]byte(secret)))}
	look := func(where string, b []byte) {
		for _, form := range forms {
			if i := bytes.Index(b, form); i >= 0 {
				t.Errorf("%s has it: %q", where, b[max(0, i-80):min(len(b), i+40)])
			}
		}
	}
	look("the log", []byte(w.Log()))
	for _, path := range []string{"/v1/ops/audit?page_size=1000", "/v1/ops/audit/chain", "/v1/ops/clusters", "/v1/ops/history", "/v1/ops/system"} {
		r := w.Ops.Get(path)
		if r.Status != http.StatusOK {
			t.Fatal(r)
		}
		look(path, r.Body)
	}
	res, err := http.Get(w.Ready.AdminURL + "/metrics")
	ok(t, err)
	metrics, err := io.ReadAll(res.Body)
	ok(t, err)
	ok(t, res.Body.Close())
	look("the metrics", metrics)
	files := 0
	ok(t, filepath.WalkDir(filepath.Join(w.Dir, "data"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		files++
		look(path, b)
		return err
	}))
	if files < 2 || len(metrics) == 0 {
		t.Errorf("%d files and %d bytes of metrics were looked at", files, len(metrics))
	}
}
