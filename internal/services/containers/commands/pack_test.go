package commands

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// folderWith takes a content that starts with "-> " for the target of a link.
func folderWith(t *testing.T, files map[string]string) string {
	folder := t.TempDir()
	for name, content := range files {
		name = filepath.Join(folder, name)
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if target, isLink := strings.CutPrefix(content, "-> "); err == nil && isLink {
			err = os.Symlink(target, name)
		} else if err == nil {
			err = os.WriteFile(name, []byte(content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func TestAFolderIsPackedWithoutWhatIsOutsideOrIgnored(t *testing.T) {
	noise := make([]byte, maxArchiveBytes+1)
	rand.Read(noise)
	ignoring := func(patterns string) map[string]string {
		return map[string]string{ignoreFile: patterns, "a.py": "", "a.log": "", "docs/x": "", "lib/docs/x": "", "lib/b.log": ""}
	}
	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"main.py": "", ".git/config": "", "lib/__pycache__/x.pyc": "", "lib/a.py": ""}, "[lib/a.py main.py]"},
		{map[string]string{"lib/a.py": "", "alias": "-> lib", "b.py": "-> lib/a.py"}, "[alias/a.py b.py lib/a.py]"},
		{ignoring("# notes\n*.log\n\n/docs/\n"), "[a.py lib/docs/x]"},
		{ignoring("\xef\xbb\xbf*.log \r\ndocs\r\n"), "[a.py]"},
		{ignoring("\xff\xfel\x00i\x00b\x00\r\x00\n\x00"), "[a.log a.py docs/x]"},
		{ignoring("./lib/docs"), "[a.log a.py docs/x lib/b.log]"},
		{ignoring("**/x"), "use only names"},
		{ignoring("!a.py"), "use only names"},
		{ignoring("*"), "no files"},
		{map[string]string{"main.py": "", "key": "-> ../key"}, "leaves the folder"},
		{map[string]string{"main.py": "", "key": "-> " + os.Args[0]}, "leaves the folder"},
		{map[string]string{"node_modules/.pnpm/a/b": "-> ../b", "node_modules/.pnpm/b/index.js": ""}, "node-linker=hoisted"},
		{map[string]string{"lib/loop": "-> .."}, "a folder that contains it"},
		{map[string]string{"noise": "x" + string(noise)}, "at most 10 MiB"},
	} {
		content, err := pack(folderWith(t, c.files))
		got := fmt.Sprint(err)
		if archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content))); err == nil {
			var names []string
			for _, f := range archive.File {
				names = append(names, f.Name)
			}
			got = fmt.Sprint(names)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestTheSameFilesMakeTheSameArchive(t *testing.T) {
	folder := folderWith(t, map[string]string{"main.py": "pass"})
	first, _ := pack(folder)
	if err := os.Chtimes(filepath.Join(folder, "main.py"), time.Time{}, time.Unix(0, 0)); err != nil {
		t.Fatal(err)
	}
	if second, err := pack(folder); err != nil || !bytes.Equal(first, second) {
		t.Errorf("the archives differ: %v", err)
	}
}
