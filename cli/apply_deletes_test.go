package cli

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CV7: --prune deleted a resource although the create of its replacement had failed.
func TestPruneDeletesNothingAfterAFailedCreate(t *testing.T) {
	s := stockedServer(t)
	s.failing = "new"
	s.hcpctl(pruneInput, topShelf, "BigCrate new, labels: {app: x} | shelf: top").
		expect(t, hcp.ExitPartial, "", "BigCrate box was not deleted, because BigCrate new failed")
	s.wantChanges("create new")
}

// CV7: delete -f went on with the other resources after a delete had failed.
func TestDeleteStopsAtTheFirstFailure(t *testing.T) {
	s := stockedServer(t)
	s.hcpctl(applyInput, "Shelf unrelated").expect(t, 0, "created", "")
	s.failing = "box"
	s.hcpctl("delete -f - --yes", fullCrate, "Shelf unrelated").expect(t, hcp.ExitPartial, "", "Shelf unrelated was not deleted")
	s.wantChanges("create unrelated", "delete box")
}

// CV7: --prune deleted the resources of a file that had been truncated.
func TestPruneRefusesAnEmptySource(t *testing.T) {
	s, dir := stockedServer(t), t.TempDir()
	for name, text := range map[string]string{"truncated.yaml": "", "comment.yaml": "# generated\n---\n"} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	declared := "BigCrate other | shelf: top"
	for _, source := range []string{dir, filepath.Join(dir, "truncated.yaml"), filepath.Join(dir, "comment.yaml"), t.TempDir()} {
		for _, command := range []string{pruneInput, pruneInput + " --dry-run", "diff -f - --prune -l app=x"} {
			s.hcpctl(command+" -f "+source, declared).expect(t, hcp.ExitUsage, "", "has no documents; nothing was done")
			s.wantChanges()
		}
	}
	s.hcpctl(applyInput+" -f "+dir, declared).expect(t, 0, "created", "truncated.yaml has no documents")
}

// CV7: delete -f with an export destroyed the resources of the same names in another installation.
func TestAnExportDeletesOnlyWhereItWasMade(t *testing.T) {
	const remove = "delete -f - --yes"
	s, other := stockedServer(t), newManifestServer(t)
	other.lastID = 100
	export := s.pipe("", "export").expect(t, 0, "name: box", "").out
	other.pipe(export, applyInput).expect(t, 0, "created", "")
	other.wantChanges("create top", "create low", "create box")
	for _, command := range []string{remove, remove + " --dry-run"} {
		if r := other.pipe(export, command); r.code != hcp.ExitConflict || !strings.Contains(r.out+r.err, "exported from the server "+s.url) {
			t.Errorf("%s: exit %d\n%s%s", command, r.code, r.out, r.err)
		}
		other.wantChanges()
	}

	// Another URL leads to the same resources.
	direct, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	gateway := httptest.NewServer(httputil.NewSingleHostReverseProxy(direct))
	defer gateway.Close()
	s.url = gateway.URL
	s.pipe(export, remove).expect(t, 0, "deleted", "")
	s.wantChanges("delete box", "delete low", "delete top")

	// Resources that the export has created again in their old place are not copies.
	s.url = direct.String()
	s.pipe(export, applyInput).expect(t, 0, "created", "")
	s.pipe(export, remove).expect(t, 0, "deleted", "")
	s.wantChanges("create top", "create low", "create box", "delete box", "delete low", "delete top")
}
