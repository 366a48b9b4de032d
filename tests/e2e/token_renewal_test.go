package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// S7: a watch exited with 4 and the dashboard stayed at "not live: UNAUTHORIZED", although their token file
// held a valid token. The watch's token is replaced before it is revoked, and the dashboard's afterwards.
func TestWatchAndDashboardPickUpARenewedToken(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	var account v1.ServiceAccount
	var key v1.AccessKey
	ok(t, w.Ops.Post("/v1/ops/service-accounts", "", map[string]any{"name": "vault"}).Into(&account))
	ok(t, w.Ops.Post("/v1/ops/service-accounts/vault/keys", "", nil).Into(&key))
	binding := map[string]any{"subject": account.Subject, "role": "project-viewer", "project": "demo"}
	if r := w.Ops.Post("/v1/ops/role-bindings", "", binding); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	w.P.Made(t, "before")

	old := exchange(t, w.P, key)
	watchFile, dashboardFile := filepath.Join(w.Dir, "watch-token"), filepath.Join(w.Dir, "dashboard-token")
	ok(t, os.WriteFile(watchFile, []byte(old), 0o600))
	ok(t, os.WriteFile(dashboardFile, []byte(old), 0o600))
	watch, dashboard := seated(t, w, 120, 24), seated(t, w, 120, 24)
	watch.Keys("hcpctl vm list --watch -o name --token-file "+watchFile, "Enter")
	dashboard.Keys("hcpctl ui --token-file "+dashboardFile, "Enter")
	watch.Shows("before")
	dashboard.Shows("live", "before")

	renewed := []byte(exchange(t, w.P, key))
	ok(t, os.WriteFile(watchFile, renewed, 0o600))
	if code, _, errOut := hcpctlAs(t, w, old, "logout"); code != hcp.ExitOK {
		t.Fatalf("logout exits with %d: %s", code, errOut)
	}
	dashboard.Shows("not live: UNAUTHORIZED")
	w.P.Made(t, "missed")
	ok(t, os.WriteFile(dashboardFile, renewed, 0o600))
	dashboard.Shows("missed")
	w.P.Made(t, "after")
	watch.Shows("missed", "after")
	dashboard.Shows("after")
}
