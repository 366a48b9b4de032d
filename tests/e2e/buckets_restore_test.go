package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func (s shell) backUpStore() {
	s.t.Helper()
	s.prints("hcpd backup create store.backup --data "+filepath.Join(s.w.Dir, "data"), "")
}

// restoreStore leaves hcpd in observe mode.
func (s shell) restoreStore() {
	s.t.Helper()
	s.w.Stop()
	s.prints("hcpd backup restore store.backup --replace --data "+filepath.Join(s.w.Dir, "data"), "restored")
	s.w.Restart()
}

func (s shell) eventuallyPrints(script, want string) {
	s.t.Helper()
	harness.Eventually(s.t, time.Minute, script+" prints "+want, func() string {
		if _, out, errOut := s.run(script); !strings.Contains(out, want) {
			return "it printed " + out + errOut
		}
		return ""
	})
}

// ST3: nothing reported the permissions that a restored store had and the provider did not. The simulated provider forgets
// everything when hcpd restarts, which looks as if the key had been deleted.
func TestWithheldPermissionsAreReportedAndSettled(t *testing.T) {
	t.Parallel()
	s := newShell(t, system(t, harness.Options{}))
	s.prints("hcpctl storage-key create deleted && hcpctl storage-key create wanted", "")
	s.backUpStore()
	s.restoreStore()
	s.leaveObserveMode()
	s.eventuallyPrints("ops system status -o json", "2 resources have withheld permissions")
	s.prints("hcpctl storage-key list", "permissions withheld")
	s.prints("hcpctl storage-key get deleted -o json", `"withheld"`)
	s.prints("hcpctl storage-key explain deleted", "database_restored")
	s.prints("hcpctl storage-key delete deleted --yes", "")

	s.refuses("ops system apply-withheld --reason asked --yes", "either")
	s.refuses("ops system apply-withheld wanted --reason asked --yes", "system withheld")
	s.prints("ops system apply-withheld --all --reason asked --dry-run", "wanted")
	s.prints("ops system apply-withheld $(ops system withheld -o name) --reason asked --yes", "wanted")
	if out := s.prints("hcpctl storage-key list; ops system status -o json", "active"); strings.Contains(out, "withheld") {
		t.Errorf("something is still withheld:\n%s", out)
	}
}

// ST3: restoring the store made a private bucket public, suspended its versioning and revived a deleted key.
func TestARestoreOpensNoBucketOnCeph(t *testing.T) {
	admin := cephtest.Start(t).Gateway(t)
	w := bucketWorld{newShell(t, system(t, harness.Options{}))}
	w.w.UseGateway(admin)
	photos, key, leaked := w.create("photos --access public-read"), w.key(w.w.P, "kept"), w.key(w.w.P, "leaked")
	anonymous := cephtest.Gateway{Endpoint: key.Endpoint}
	w.expect(http.StatusOK, key, "PUT", photos+"/cat", "meow")
	w.backUpStore()
	w.prints("hcpctl bucket update photos --access private --versioning && hcpctl storage-key delete leaked --yes", "")

	w.restoreStore()
	w.leaveObserveMode()
	w.prints("hcpctl bucket update photos --quota-gib 20 && hcpctl storage-key update leaked -l team=web", "")
	w.expect(http.StatusForbidden, anonymous, "GET", photos+"/cat", "")
	w.expect(http.StatusForbidden, leaked, "GET", photos+"/cat", "")
	if got := w.expect(http.StatusOK, key, "GET", photos+"?versioning", ""); !strings.Contains(got, "Enabled") {
		t.Errorf("the bucket's versioning is %s", got)
	}
	w.prints("hcpctl bucket explain photos", "public read access")

	w.prints("hcpctl storage-key delete leaked --yes && hcpctl bucket update photos --versioning", "")
	w.prints("ops system apply-withheld --all --reason 'the owner agrees' --yes", "public read access")
	w.awaitStatus(http.StatusOK, anonymous, photos+"/cat")
	w.expect(http.StatusForbidden, leaked, "GET", photos+"/cat", "")
}

func (w bucketWorld) expect(want int, as cephtest.Gateway, method, target, body string) string {
	w.t.Helper()
	status, response := as.Do(method, target, body)
	if status != want {
		w.t.Errorf("%s %s: status %d, want %d: %.300s", method, target, status, want, response)
	}
	return response
}
