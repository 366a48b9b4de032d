package docs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestLinks(t *testing.T) {
	t.Parallel()
	const root = "../.."
	if _, err := os.Stat(root + "/.git"); err != nil {
		t.Skip("not a git checkout, so the tracked files are unknown")
	}
	listing, err := exec.CommandContext(t.Context(), "git", "-C", root, "ls-files", "-z").Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(listing), "\x00"), "\x00") {
		files[name] = nil
		// noVNC is vendored, and the test of this checker has broken links on purpose.
		if strings.HasPrefix(name, "api/console/web/novnc/") || name == "tests/docs/check_test.go" {
			continue
		}
		if path.Ext(name) == ".md" || isSource(name) {
			files[name], err = os.ReadFile(path.Join(root, name))
			if errors.Is(err, fs.ErrNotExist) {
				delete(files, name)
			} else if err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, problem := range check(files) {
		t.Error(problem)
	}
}

func isSource(name string) bool {
	return slices.Contains([]string{".go", ".yaml", ".yml"}, path.Ext(name))
}

// docsPath matches the path of a page in source code, unless it is the end of a longer path or URL.
var docsPath = regexp.MustCompile(`(?:^|[^\w/]|\\[nt])(docs/[\w./-]+\.md(?:#[\w-]+)?)`)

type repository struct {
	paths map[string]bool // files and directories
	pages map[string]page
}

// check returns the broken links in files, and the pages under docs/ that the README does not lead to.
func check(files map[string][]byte) (problems []string) {
	r := repository{paths: map[string]bool{}, pages: map[string]page{}}
	for name, content := range files {
		for p := name; !r.paths[p]; p = path.Dir(p) {
			r.paths[p] = true
		}
		if path.Ext(name) == ".md" {
			r.pages[name] = parsePage(content)
		}
	}
	reached := map[string]bool{}
	r.visit("README.md", reached)

	for _, name := range slices.Sorted(maps.Keys(files)) {
		links := r.pages[name].links
		if isSource(name) {
			for _, at := range docsPath.FindAllSubmatchIndex(files[name], -1) {
				links = append(links, link{"/" + string(files[name][at[2]:at[3]]), lineAt(files[name], at[2])})
			}
		}
		for _, l := range links {
			if _, err := r.resolve(name, l.target); err != nil {
				problems = append(problems, fmt.Sprintf("%s:%d: %v", name, l.line, err))
			}
		}
		if _, isPage := r.pages[name]; isPage && strings.HasPrefix(name, "docs/") && !reached[name] {
			problems = append(problems, name+": not reachable from README.md")
		}
	}
	return problems
}

// resolve returns the file or directory that a link in the file from points to, or "" for an external link.
func (r repository) resolve(from, target string) (string, error) {
	u, err := url.Parse(target)
	if err != nil {
		return "", err
	}
	name := from
	switch {
	case u.Scheme != "" || u.Host != "":
		return "", nil
	case path.IsAbs(u.Path):
		name = path.Join(".", u.Path)
	case u.Path != "":
		name = path.Join(path.Dir(from), u.Path)
	}
	if !r.paths[name] {
		return "", fmt.Errorf("%s does not exist or is not tracked", name)
	}
	if p, isPage := r.pages[name]; isPage && u.Fragment != "" && !p.anchors[u.Fragment] {
		return name, fmt.Errorf("%s has no anchor #%s", name, u.Fragment)
	}
	return name, nil
}

// visit marks all that can be reached from a page. A link to a directory leads to the pages directly in it.
func (r repository) visit(name string, reached map[string]bool) {
	if reached[name] {
		return
	}
	reached[name] = true
	for _, l := range r.pages[name].links {
		if target, _ := r.resolve(name, l.target); target != "" {
			r.visit(target, reached)
		}
	}
	for other := range r.pages {
		if path.Dir(other) == name {
			r.visit(other, reached)
		}
	}
}
