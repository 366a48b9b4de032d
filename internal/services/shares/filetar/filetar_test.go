package filetar_test

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/filetar"
	"github.com/lotuscloud/hcp/internal/services/shares/filetest"
)

func read(archive []byte, maxBytes int64) ([]filestore.SimulatedFile, error) {
	return filestore.Collect(func(visit filestore.Visit) error { return filetar.Read(bytes.NewReader(archive), maxBytes, visit) })
}

func reasonOf(err error) string {
	if err == nil {
		return ""
	}
	return hcp.AsError(err).Reason
}

func TestATreeComesBack(t *testing.T) {
	var first, second bytes.Buffer
	size, err := filetar.Write(&first, filestore.WalkOf(filetest.Tree()))
	if err != nil {
		t.Fatal(err)
	}
	files, err := read(first.Bytes(), size)
	if err != nil {
		t.Fatal(err)
	}
	filetest.ExpectTree(t, files)
	if _, err := filetar.Write(&second, filestore.WalkOf(files)); err != nil || !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Errorf("an equal tree gives other bytes: %v", err)
	}
	if _, err := read(first.Bytes(), size-1); reasonOf(err) != "size_below_usage" {
		t.Errorf("an archive that exceeds the share: %v", err)
	}
	for _, length := range []int{0, 100, first.Len() / 2} {
		if _, err := read(first.Bytes()[:length], size); reasonOf(err) != "invalid_archive" {
			t.Errorf("an archive that ends after %d bytes: %v", length, err)
		}
	}
}

func archiveOf(t *testing.T, headers ...tar.Header) []byte {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, h := range headers {
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

func TestNoEntryLeavesTheShare(t *testing.T) {
	root, symlink := tar.Header{Name: "./", Typeflag: tar.TypeDir}, tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/"}
	hardLink := func(to string) tar.Header { return tar.Header{Name: "b", Typeflag: tar.TypeLink, Linkname: to} }
	for name, headers := range map[string][]tar.Header{
		"no root":                     {{Name: "a"}},
		"a root that is a link":       {{Name: ".", Typeflag: tar.TypeSymlink, Linkname: "/"}},
		"a second root":               {root, root},
		"absolute":                    {root, {Name: "/a"}},
		"parent":                      {root, {Name: "../a"}},
		"parent in the middle":        {root, {Name: "a/", Typeflag: tar.TypeDir}, {Name: "a/../b"}},
		"no directory":                {root, {Name: "a/b"}},
		"below a symlink":             {root, symlink, {Name: "a/b"}},
		"over a symlink":              {root, symlink, {Name: "a"}},
		"over an earlier symlink":     {root, symlink, {Name: "b"}, {Name: "a/", Typeflag: tar.TypeDir}},
		"a snapshot":                  {root, {Name: ".snap/", Typeflag: tar.TypeDir}},
		"hard link to the parent":     {root, hardLink("../a")},
		"absolute hard link":          {root, hardLink("/a")},
		"hard link to a symlink":      {root, symlink, hardLink("a")},
		"hard link through a symlink": {root, symlink, hardLink("a/c")},
		"an owner out of range":       {root, {Name: "a", Uid: 1 << 32}},
		"an unknown type":             {root, {Name: "a", Typeflag: 'V'}},
	} {
		if files, err := read(archiveOf(t, headers...), 1); reasonOf(err) != "invalid_archive" || len(files) != len(headers)-1 {
			t.Errorf("%s: %d of %d entries were visited: %v", name, len(files), len(headers), err)
		}
	}
}

func TestAnArchiveCannotLiftTheQuota(t *testing.T) {
	records := map[string]string{"SCHILY.xattr.ceph.quota.max_bytes": "0", "SCHILY.xattr.user.a": "b"}
	files, err := read(archiveOf(t, tar.Header{Name: "./", Typeflag: tar.TypeDir, PAXRecords: records}), 1)
	if err != nil || len(files[0].Xattrs) != 1 || files[0].Xattrs["user.a"] != "b" {
		t.Errorf("got %+v: %v", files, err)
	}
}

func TestAShortFileFailsTheBackup(t *testing.T) {
	tree := filetest.Tree()
	last := &tree[len(tree)-1]
	last.Content = strings.TrimSuffix(last.Content, "8")
	if _, err := filetar.Write(io.Discard, filestore.WalkOf(tree)); err == nil {
		t.Error("a file that is shorter than its size was stored")
	}
}
