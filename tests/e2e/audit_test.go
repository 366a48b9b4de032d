package e2e

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	_ "github.com/lotuscloud/hcp/persistence/sqlite" // registers the SQL driver
	"github.com/lotuscloud/hcp/tests/harness"
)

func auditRows(t *testing.T, w *harness.World, query string) []hcp.AuditRecord {
	t.Helper()
	var page v1.Page[hcp.AuditRecord]
	if r := w.Ops.Get("/v1/ops/audit?page_size=1000&" + query); r.Status != http.StatusOK || r.Into(&page) != nil {
		t.Fatal(r)
	}
	return page.Items
}

// H09: who tried to get in and failed left no trace.
func TestH09_EveryFailedTryHasItsRow(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"HCP_API__RATE": "5", "HCP_API__BURST": "60"}})
	parts := strings.Split(w.Ready.Token, ".")
	signature := []byte(parts[2])
	signature[5] ^= 1
	for _, c := range []struct{ what, token, actor, claimed, auth, result string }{
		{"no token", "-", "anonymous", "", "none", "UNAUTHORIZED"},
		{"rubbish", "x.y.z", "anonymous", "", "token", "UNAUTHORIZED"},
		{"a bad signature", parts[0] + "." + parts[1] + "." + string(signature), "anonymous", "dev@local", "token", "UNAUTHORIZED"},
		{"an unknown key", "eyJhbGciOiJFZERTQSIsImtpZCI6Im5vYm9keSIsInR5cCI6IkpXVCJ9." + parts[1] + "." + parts[2], "anonymous", "dev@local", "token", "UNAUTHORIZED"},
		{"another scope", w.Ready.OpsToken, "admin@local", "", "local", "FORBIDDEN"},
	} {
		r := w.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/vms", Token: c.token})
		rows := auditRows(t, w, "request_id="+r.Header.Get("Request-Id"))
		if r.Status < 400 || len(rows) != 1 {
			t.Errorf("%s: answered %d, %d rows", c.what, r.Status, len(rows))
			continue
		}
		if a := rows[0]; a.Actor != c.actor || a.Claimed != c.claimed || a.Auth != c.auth || a.Result != c.result || a.Source != "127.0.0.1" || a.Action != "vm.list" {
			t.Errorf("%s: the row is %+v", c.what, a)
		}
	}
	limited := 0
	for range 20 {
		answers := make([]harness.Response, 40)
		parallel(len(answers), func(i int) { answers[i] = w.Q.Get("/zones") })
		for _, r := range answers {
			if r.Code() == hcp.CodeRateLimited {
				limited++
			}
		}
		if limited > 0 {
			break
		}
	}
	rows := auditRows(t, w, "actor=other@local")
	if limited == 0 || len(rows) != limited || rows[0].Result != "RATE_LIMITED" {
		t.Errorf("%d calls were too many, %d rows tell of it", limited, len(rows))
	}
	w.Kill() // a restart resets the rate limit for the final checks
	w.Restart()
}

// H10: a call whose process died was never heard of, or for ever "in progress".
func TestH10_ACallThatDiesWithItsProcessIsClosed(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	silent, err := net.Listen("tcp", "127.0.0.1:0") // takes connections and says nothing
	ok(t, err)
	defer silent.Close()
	done := make(chan harness.Response, 1)
	go func() {
		done <- w.Ops.Post("/v1/ops/clusters", "", map[string]any{"name": "silent", "driver": "sim", "endpoint": "http://" + silent.Addr().String()})
	}()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(w.Dir, "data", "hcp.db")+"?mode=ro")
	ok(t, err)
	harness.Eventually(t, time.Minute, "the call is recorded as open", func() string {
		var open int
		err := db.QueryRowContext(t.Context(), `select count(*) from audit_open where instr(body, 'ops.cluster.register')`).Scan(&open)
		if err != nil || open == 0 {
			return fmt.Sprintf("%d calls are open: %v", open, err)
		}
		return ""
	})
	ok(t, db.Close())
	w.Kill()
	if r := <-done; r.Err == nil {
		t.Fatalf("it was answered before the kill: %s", r)
	}
	w.Restart()
	harness.Eventually(t, 60*time.Second, "the call has its row", func() string {
		rows := auditRows(t, w, "action=ops.cluster.register")
		if len(rows) != 1 {
			return name("rows", len(rows))
		}
		if a := rows[0]; a.Result != hcp.AuditUnknown || a.Actor != "admin@local" || a.RequestID == "" || a.Reason == "" {
			t.Fatalf("the row is %+v", a)
		}
		return ""
	})
}

// The audit log shows what was done to it: also to an export, without a server.
func TestTheAuditLogShowsWhatWasDoneToIt(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for i := range 3 {
		w.P.Made(t, name("web", i))
	}
	verify := func(args ...string) (int, string) {
		t.Helper()
		dir, err := harness.Bin()
		ok(t, err)
		cmd := exec.Command(filepath.Join(dir, "hcpctl"), append([]string{"audit"}, args...)...)
		cmd.Env = append(harness.CleanEnv(), "HCP_SERVER="+w.Ready.URL, "HCP_TOKEN="+w.Ready.OpsToken, "HCP_CONFIG="+filepath.Join(w.Dir, "ops.yaml"))
		out, _ := cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode(), string(out)
	}
	heads := filepath.Join(w.Dir, "data", "audit-heads.jsonl")
	harness.Eventually(t, 20*time.Second, "the log is sealed", func() string {
		if code, out := verify("verify", "--heads", heads); code != 0 || !strings.Contains(out, "rows verified") || strings.HasPrefix(out, "0 ") {
			return out
		}
		if _, out := verify("verify", "-o", "json"); !strings.Contains(out, `"unsealed": 0`) {
			return out
		}
		return ""
	})
	// A head that is written after the export would show the export as cut off.
	headsBeforeExport := filepath.Join(w.Dir, "heads.jsonl")
	content, err := os.ReadFile(heads)
	ok(t, err)
	ok(t, os.WriteFile(headsBeforeExport, content, 0o600))
	export := filepath.Join(w.Dir, "audit.jsonl")
	if code, out := verify("export", "--file", export); code != 0 {
		t.Fatal(out)
	}
	raw, err := os.ReadFile(export)
	ok(t, err)
	lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
	var rows []int // lines that are rows
	for i, l := range lines {
		var r hcp.AuditRecord
		if json.Unmarshal([]byte(l), &r) == nil && r.ID != "" {
			rows = append(rows, i)
		}
	}
	idOf := func(i int) string {
		var r hcp.AuditRecord
		ok(t, json.Unmarshal([]byte(lines[rows[i]]), &r))
		return string(r.ID)
	}
	for what, c := range map[string]struct {
		change func(l []string) []string
		code   int
		says   string
	}{
		"nothing": {func(l []string) []string { return l }, 0, "rows verified"},
		"one byte changed": {func(l []string) []string {
			l[rows[2]] = strings.Replace(l[rows[2]], `"actor":"`, `"actor":"x`, 1)
			return l
		}, 1, idOf(2)},
		"a row deleted": {func(l []string) []string { return append(l[:rows[1]], l[rows[1]+1:]...) }, 1, idOf(1)},
		"the tail cut":  {func(l []string) []string { return l[:rows[1]] }, 1, ""},
	} {
		file := filepath.Join(w.Dir, "changed.jsonl")
		ok(t, os.WriteFile(file, []byte(strings.Join(c.change(append([]string(nil), lines...)), "\n")+"\n"), 0o600))
		if code, out := verify("verify", "--file", file, "--heads", headsBeforeExport); code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s", what, code, c.code, c.says, out)
		}
	}
	if !w.Stop() {
		t.Fatal("hcpd did not end")
	}
	w.Restart()            // the chain goes on where it was
	for round := range 4 { // and where a kill cut it off
		calls := make(chan struct{})
		go func() {
			defer close(calls)
			for i := range 200 {
				if w.P.Post("/vms", name(name("key", round), i), harness.VMSpec("web-0")).Err != nil { // refused: the name is taken
					return
				}
			}
		}()
		harness.Pause(time.Duration(700+170*round) * time.Millisecond)
		w.Kill()
		<-calls
		w.Restart()
	}
	harness.Eventually(t, 30*time.Second, "the log is whole after kills", func() string {
		code, out := verify("verify", "--heads", heads, "-o", "json")
		if code != 0 || !strings.Contains(out, `"unsealed": 0`) {
			return out
		}
		return ""
	})
	if lost, _ := filepath.Glob(heads + ".lost-*"); len(lost) > 0 {
		t.Errorf("a kill is taken for a log that was changed: %v", lost)
	}
}
