package audit

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S2: rotation moved the link to the heads file away, so new heads no longer reached its target.
func TestRotationOfLinkedHeadsKeepsTheLink(t *testing.T) {
	t.Parallel()
	target, link := filepath.Join(t.TempDir(), "heads.jsonl"), filepath.Join(t.TempDir(), "link")
	if err := errors.Join(os.WriteFile(target, make([]byte, headsSize), 0o600), os.Chmod(target, 0o640), os.Symlink(target, link)); err != nil {
		t.Fatal(err)
	}
	if err := (&heads{path: link}).append(hcp.AuditHead{N: 7}); err != nil {
		t.Fatal(err)
	}
	if head, err := (&heads{path: target}).last(); err != nil || head == nil || head.N != 7 {
		t.Errorf("the target ends with %v, %v", head, err)
	}
	for _, path := range []string{target, target + ".1"} {
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o640 {
			t.Errorf("%s is %v, %v", path, info, err)
		}
	}
}
