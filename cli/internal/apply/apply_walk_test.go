package apply

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// S2: a link to a parent folder made delete -f env/dev also delete the VMs of env/prod.
func TestALinkToAParentFolderAddsNoManifests(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		links, named, files string // A link is written as name:target.
		skipped             int
	}{
		{"env/dev/up:..", "env/dev", "dev.yaml", 1},
		{"env/dev/up.yaml:../..", "env/dev", "dev.yaml", 1},
		{"env/dev/up:.. current:env/dev", "current", "dev.yaml", 1},
		{"env/dev/more:../../common common/all:../env", "env/dev", "dev.yaml net.yaml", 1},
		{"env/dev/self:.", "env/dev", "dev.yaml", 0},
		{"env/dev/up:..", "env/dev env", "dev.yaml prod.yaml", 0},
		{"env/dev/more:../../common", "common/net env/dev", "net.yaml dev.yaml", 0},
	} {
		root := t.TempDir()
		var err error
		for _, dir := range []string{"env/dev", "env/prod", "common/net"} {
			err = errors.Join(err, os.MkdirAll(filepath.Join(root, dir), 0o700))
			writeTestFile(t, filepath.Join(root, dir, filepath.Base(dir)+".yaml"), "")
		}
		for link := range strings.FieldsSeq(c.links) {
			name, target, _ := strings.Cut(link, ":")
			err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
		}
		var found manifestFiles
		for path := range strings.FieldsSeq(c.named) {
			err = errors.Join(err, found.add(filepath.Join(root, path)))
		}
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, file := range found.files {
			names = append(names, filepath.Base(file))
		}
		if diff := cmp.Diff(strings.Fields(c.files), names); diff != "" || len(found.skipped()) != c.skipped {
			t.Errorf("%s with the links %s: skipped %q, files (-want +got):\n%s", c.named, c.links, found.skipped(), diff)
		}
	}
}

func writeTestFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Error(err)
	}
}
