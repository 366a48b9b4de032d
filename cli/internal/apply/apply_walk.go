package apply

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// manifestFiles collects the manifests below the paths of --file. A symbolic link stands for its
// target, and a file or folder that is reached by several paths counts once.
type manifestFiles struct {
	files []string
	seen  []fs.FileInfo
	links []skippedLink
	open  []string // the folders that are being read, outermost first
}

// skippedLink is a link that may lead to manifests but was not followed.
type skippedLink struct {
	why    string
	target fs.FileInfo // nil if the target cannot be read
}

// add takes a path that the caller named: a file with any name, a folder, or - for standard input.
func (m *manifestFiles) add(path string) error {
	if path == "-" {
		m.files = append(m.files, path)
		return nil
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return failure.Usage("unreadable", "file %s does not exist", path)
	} else if err != nil {
		return failure.Usage("unreadable", "cannot read %s: %v", path, err)
	}
	if m.has(info) {
		return nil
	}
	m.seen = append(m.seen, info)
	if !info.IsDir() {
		m.files = append(m.files, path)
		return nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return failure.Usage("unreadable", "cannot read %s: %v", path, err)
	}
	m.open = append(m.open, path)
	defer func() { m.open = m.open[:len(m.open)-1] }()
	for _, e := range entries {
		if at := joinPath(path, e.Name()); m.wants(at, e) {
			if err := m.add(at); err != nil {
				return err
			}
		}
	}
	return nil
}

// wants reports whether a folder entry is a manifest or a folder, and records the links that it skips.
func (m *manifestFiles) wants(path string, e fs.DirEntry) bool {
	switch {
	case strings.HasPrefix(e.Name(), "."):
		return false
	case e.Type()&fs.ModeSymlink == 0:
		return e.IsDir() || isManifest(path)
	}
	info, err := os.Stat(path)
	target, _ := filepath.EvalSymlinks(path)
	var why string
	switch {
	case err == nil && slices.ContainsFunc(m.open, func(dir string) bool { return isWithin(dir, info) }):
		// Following the link would add the sibling folders, such as those of other environments.
		why = fmt.Sprintf("the link %s is not followed, because it points to a parent directory", path)
	case isManifest(path) || err == nil && info.IsDir():
		return true
	case err != nil:
		why = fmt.Sprintf("the link %s cannot be followed (%v)", path, errors.Unwrap(err))
	case isManifest(target):
		why = fmt.Sprintf("the link %s to %s is not followed, because its own name does not end in .yaml, .yml or .json", path, target)
	default:
		return false
	}
	m.links = append(m.links, skippedLink{why, info})
	return false
}

// isWithin reports whether dir is the given folder or lies below it once its links are resolved.
func isWithin(dir string, folder fs.FileInfo) bool {
	var child fs.FileInfo
	for ; ; dir += "/.." {
		info, err := os.Stat(dir)
		if err != nil || os.SameFile(info, child) { // The root is its own parent.
			return false
		}
		if os.SameFile(info, folder) {
			return true
		}
		child = info
	}
}

// skipped describes each skipped link whose target was not reached by another path.
func (m *manifestFiles) skipped() (reasons []string) {
	for _, l := range m.links {
		if l.target == nil || !m.has(l.target) {
			reasons = append(reasons, l.why)
		}
	}
	return reasons
}

func (m *manifestFiles) has(info fs.FileInfo) bool {
	return slices.ContainsFunc(m.seen, func(seen fs.FileInfo) bool { return os.SameFile(seen, info) })
}

// isManifest reports whether a file has a manifest's suffix. Earlier releases ignored a suffix that is not in
// lower case, so such a file counts only if it mentions HCP's API version or cannot be read.
func isManifest(path string) bool {
	suffix := filepath.Ext(path)
	if !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(suffix)) {
		return false
	}
	if suffix == strings.ToLower(suffix) {
		return true
	}
	text, err := command.ReadText(path)
	return err != nil || bytes.Contains(text, []byte(manifest.Version))
}

// joinPath is filepath.Join, except that it keeps "..": after a link, that element leads to the
// parent of the link's target, so removing it would name another folder.
func joinPath(dir, name string) string {
	if strings.Contains(dir, "..") {
		return strings.TrimRight(dir, "/") + "/" + name
	}
	return filepath.Join(dir, name)
}
