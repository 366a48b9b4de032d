package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// The first release ignores the table of resources, so it may run on this schema only until one is stored.
func TestADowngradeIsPossibleUntilAResourceIsStored(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, FirstRelease: true})
	n, file := p.Nodes[0], filepath.Join(t.TempDir(), "downgraded.backup")
	createKey := func() harness.Response {
		return n.P.Post("/ssh-keys", "", map[string]any{"name": "alice",
			"public_key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv"})
	}
	wantRefusal := func(what string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "newer release") {
			t.Fatalf("%s: %v", what, err)
		}
	}
	n.Kill()
	n.Upgrade()
	ok(t, n.Start("--formats.hold"))
	if r := createKey(); r.Reason() != "upgrade_incomplete" {
		t.Errorf("an SSH key while formats are held: %s", r)
	}
	n.Kill()
	n.Downgrade()
	ok(t, n.Start())
	vm := n.P.Made(t, "after-the-downgrade")
	n.Kill()

	// A backup has the schema version of its database, whichever release writes it.
	_, err := p.Backup("create", file)
	ok(t, err)
	_, err = p.Backup("verify", file)
	wantRefusal("the first release verifies its backup of the new schema", err)
	n.Upgrade()
	p.MoveStore()
	_, err = p.Backup("restore", file)
	ok(t, err)
	ok(t, n.Start())
	if r := n.Ops.Post("/v1/ops/system/resume", "resume", map[string]any{"reason": "test"}); r.Status != http.StatusOK {
		t.Fatalf("leaving observe mode: %s", r)
	}
	done(t, n.Ops.Post("/v1/ops/system/withheld/apply", "", fields{"all": true, "reason": "the first release kept no journal"}))
	n.P.VM(t, string(vm.ID))

	if r := createKey(); r.Status != http.StatusCreated {
		t.Fatalf("an SSH key after the upgrade: %s", r)
	}
	n.Kill()
	n.Downgrade()
	wantRefusal("the first release starts", n.Start())
	n.Upgrade()
	ok(t, n.Start())
}
