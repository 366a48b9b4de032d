package cephfs_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/shares/cephfs"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/filetest"
)

func TestFilesAreCopiedOnCeph(t *testing.T) {
	lab, ctx := cephtest.Start(t), t.Context()
	b, err := cephfs.Driver().Open(config(lab.Monitor, lab.FileSystem(t), nil))
	must(t, err)
	s, tree := b.(filestore.Storage), filestore.WalkOf(filetest.Tree())
	must(t, s.Create(ctx, "one", "", 1<<30))
	if owner, err := s.Owner(ctx, "one"); owner != "" || err != nil {
		t.Errorf("a volume without an owner has %q: %v", owner, err)
	}
	broken := func(visit filestore.Visit) error { return errors.Join(tree(visit), io.ErrUnexpectedEOF) }
	if err := s.WriteFiles(ctx, "one", broken); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a write whose source fails: %v", err)
	}
	// A restore begins each attempt in this way, and gives the volume its owner last.
	must(t, s.Remove(ctx, "one"))
	must(t, s.Create(ctx, "one", "", 1<<30))
	must(t, s.WriteFiles(ctx, "one", tree))
	must(t, s.Create(ctx, "one", "prj_a", 1<<30))
	dir, err := s.Snapshot(ctx, "one", "monday")
	must(t, err)
	files, err := filestore.Collect(func(visit filestore.Visit) error { return s.ReadFiles(ctx, "one", dir, visit) })
	must(t, err)
	filetest.ExpectTree(t, files)

	objects := lab.Exec(t, "rados", "--pool", "cephfs-data", "--namespace", "fsvolumens_one", "ls")
	if !strings.Contains(objects, ".00000001") || strings.Contains(objects, ".00000002") {
		t.Errorf("only the second 4 MiB of the sparse file have data, but the objects are:\n%s", objects)
	}
	if err := s.WriteFiles(ctx, "one", tree); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("a write over existing files: %v", err)
	}
	checkInterruptedReads(t, s, dir)
	if sessions := lab.Exec(t, "ceph", "tell", "mds.a", "session", "ls"); strings.Contains(sessions, `"entity_id": "hcp`) {
		t.Errorf("the transfers have left a session:\n%s", sessions)
	}
}

func checkInterruptedReads(t *testing.T, s filestore.Storage, dir string) {
	full := errors.New("the target is full")
	if err := s.ReadFiles(t.Context(), "one", dir, func(filestore.Entry, io.Reader) error { return full }); !errors.Is(err, full) {
		t.Errorf("a read whose receiver fails: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	discard := func(_ filestore.Entry, content io.Reader) error {
		cancel()
		_, err := io.Copy(io.Discard, content)
		return err
	}
	if err := s.ReadFiles(ctx, "one", dir, discard); err == nil {
		t.Error("a cancelled read has succeeded")
	}
	if err := s.ReadFiles(t.Context(), "one", ".snap/missing", discard); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("the read of a missing snapshot: %v", err)
	}
}
