package filetar

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// snapshotsName is the directory in which CephFS takes a snapshot for each mkdir.
const snapshotsName = ".snap"

// checker accepts only entries in the order of a filestore.Walk. So each has a new name in a directory that an earlier entry
// has created, and none can be written through a symbolic link.
type checker struct {
	open     []openDir // from the root to the last entry
	symlinks map[string]bool
}

type openDir struct{ path, lastName string }

func (c *checker) check(e filestore.Entry) error {
	if len(c.open) == 0 {
		if e.Path != filestore.Root || e.Type != filestore.Directory {
			return fmt.Errorf("the first entry is %.200q, and not the root", e.Path)
		}
		c.open, c.symlinks = []openDir{{path: filestore.Root}}, map[string]bool{}
		return nil
	}
	if !isBelowRoot(e.Path) {
		return fmt.Errorf("%.200q is not a path in the share", e.Path)
	}
	parent, name := path.Dir(e.Path), path.Base(e.Path)
	i := slices.IndexFunc(c.open, func(d openDir) bool { return d.path == parent })
	if i < 0 || name <= c.open[i].lastName {
		return fmt.Errorf("%.200q is repeated, out of order or not in a directory", e.Path)
	}
	c.open[i].lastName = name
	c.open = c.open[:i+1]
	switch e.Type {
	case filestore.Directory:
		c.open = append(c.open, openDir{path: e.Path})
	case filestore.Symlink:
		c.symlinks[e.Path] = true
	case filestore.HardLink:
		return c.checkHardLink(e)
	default:
	}
	return nil
}

// checkHardLink leaves a target that does not exist to the file storage, because a list of all files may not fit in memory.
func (c *checker) checkHardLink(e filestore.Entry) error {
	if !isBelowRoot(e.Link) {
		return fmt.Errorf("the hard link %.200q leads out of the share", e.Path)
	}
	for p := e.Link; p != filestore.Root; p = path.Dir(p) {
		if c.symlinks[p] {
			return fmt.Errorf("the hard link %.200q leads through a symbolic link", e.Path)
		}
	}
	return nil
}

func isBelowRoot(p string) bool {
	for name := range strings.SplitSeq(p, "/") {
		if name == "" || name == "." || name == ".." || name == snapshotsName || strings.Contains(name, "\x00") {
			return false
		}
	}
	return true
}

// isKept reports whether an extended attribute belongs to the file. Those of Ceph set quotas and pools.
func isKept(xattr string) bool {
	prefixes := []string{"user.", "trusted.", "security.", "system.posix_acl_"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(xattr, prefix) })
}
