// Package filetest has a tree with everything that the backup of a share keeps. Only tests import it. Start reading at Tree.
package filetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// acl gives the owner rw-, the user 1234 r--, the group r-- and others nothing, so it agrees with the mode 0640.
const acl = "\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\xd2\x04\x00\x00" +
	"\x04\x00\x04\x00\xff\xff\xff\xff" + "\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"

// Tree returns the entries in the order of a walk. The file sparse has 12 MiB, of which only the fifth has data.
func Tree() []filestore.SimulatedFile {
	type entry = filestore.Entry
	sparse := strings.Repeat("\x00", 4<<20) + strings.Repeat("data", 1<<18) + strings.Repeat("\x00", 7<<20)
	tree := []filestore.SimulatedFile{
		{Entry: entry{Path: ".", Type: filestore.Directory, Mode: 0o750, Xattrs: map[string]string{"user.root": "yes"}}},
		{Entry: entry{Path: "a", Type: filestore.Directory, Mode: 0o2500, Xattrs: map[string]string{"system.posix_acl_default": acl}}},
		{Entry: entry{Path: "a/acl", Mode: 0o640, Xattrs: map[string]string{"system.posix_acl_access": acl}}, Content: "secret"},
		{Entry: entry{Path: "a/setuid", Mode: 0o4755}, Content: "#!/bin/sh"},
		{Entry: entry{Path: "a.link", Type: filestore.HardLink, Link: "a/setuid", Mode: 0o4755}},
		{Entry: entry{Path: "device", Type: filestore.CharDevice, Major: 1, Minor: 3, Mode: 0o666}},
		{Entry: entry{Path: "empty", Xattrs: map[string]string{"user.a=b%3D": "\x00\xff\n", "user.none": ""}}},
		{Entry: entry{Path: "fifo", Type: filestore.FIFO, Mode: 0o600}},
		{Entry: entry{Path: "outside", Type: filestore.Symlink, Link: "/etc/../missing", Mode: 0o777}},
		{Entry: entry{Path: "sparse", Mode: 0o644}, Content: sparse},
		{Entry: entry{Path: "z\xff\n" + strings.Repeat("é", 120), Mode: 0o644}, Content: "not UTF-8"},
	}
	for i := range tree {
		f := &tree[i]
		if f.Type == "" {
			f.Type, f.Size = filestore.File, int64(len(f.Content))
		}
		f.UID, f.GID, f.ModTime, f.AccessTime = 1000, 4_000_000_000, time.Unix(1_700_000_000, 123456789), time.Unix(1_600_000_000, 1)
	}
	return tree
}

// ExpectTree fails a test unless files equal Tree.
func ExpectTree(t testing.TB, files []filestore.SimulatedFile) {
	t.Helper()
	want := Tree()
	if len(files) != len(want) {
		t.Fatalf("got %d entries, want %d", len(files), len(want))
	}
	for i, got := range files {
		if fmt.Sprint(got.Entry) != fmt.Sprint(want[i].Entry) || got.Content != want[i].Content {
			t.Errorf("got  %#v with %.20q\nwant %#v", got.Entry, got.Content, want[i].Entry)
		}
	}
}
