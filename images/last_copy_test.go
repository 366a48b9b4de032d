package images_test

import (
	"bytes"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/images"
)

func TestReplicaThatIsOverwrittenIsRepairedWithoutBeingUsed(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	l.must(os.Truncate(l.path("b1", id), 3))
	l.awaitHolders(id, "a1", "b1")
}

func TestReplicaInASharedDirectoryIsNotSurplus(t *testing.T) {
	l := newLab(t)
	var asked atomic.Int64
	l.confirmed = func(error) { asked.Add(1) }
	l.up("a1")
	id := l.upload("a1", l.content)
	for _, node := range []string{"a2", "b1"} {
		l.must(os.Symlink("a1", filepath.Join(l.dir, node)))
	}
	l.up("b1")
	l.awaitHolders(id, "a1", "b1")
	l.up("a2")
	l.await(id, "a2 has tried to remove its copy several times", time.Minute, func() bool { return asked.Load() > 4 })
	l.down("a2")
	if !l.has("a1") {
		t.Error("the only file was removed")
	}
}

func TestReplicaStaysIfTheHoldersAreLostAfterTheyHaveConfirmed(t *testing.T) {
	l := newLab(t)
	var confirmations atomic.Int64
	resume := make(chan struct{})
	l.confirmed = func(err error) {
		if err == nil && confirmations.Add(1) == 2 {
			select {
			case <-resume:
			case <-t.Context().Done():
			}
		}
	}
	id := l.replicated()
	l.must(os.Mkdir(filepath.Join(l.dir, "a2"), 0o700))
	l.must(os.WriteFile(l.path("a2", id), l.content, 0o600))
	l.up("a2")
	l.await(id, "a2 stalls with both confirmations", time.Second, func() bool { return confirmations.Load() == 2 })
	l.down("a1")
	l.down("b1")
	close(resume)
	l.await(id, "a2 distributes the file", time.Second, func() bool { return l.image(id).File.Node == "a2" && l.has("a2") })
}

func TestReplicaOfAnUnknownImageOutlastsAStall(t *testing.T) {
	l := newLab(t)
	l.up("a1")
	id := l.upload("a1", l.content)
	l.rewrite(id, nil)
	l.idle(id, 0)
	l.clock.skip(time.Hour)
	l.idle(id, 0)
	if !l.has("a1") {
		t.Error("the file was removed before the node could notice a restore")
	}
}

func TestReplicasOutlastAStoreThatIsRestoredToTheirImport(t *testing.T) {
	for name, rewind := range map[string]func(*hcp.ImageFile){
		"upload":    func(f *hcp.ImageFile) { f.Offset = 0 },
		"unpacking": func(f *hcp.ImageFile) { f.ExpiresAt = time.Now().Add(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			l.up("a1", "b1")
			id := l.upload("a1", l.gzipped())
			l.awaitHolders(id, "a1", "b1")
			l.rewrite(id, func(i *hcp.Image) {
				i.State = hcp.ImageImporting
				i.File = &hcp.ImageFile{Node: "a1", Size: 1, Offset: 1, ExpiresAt: time.Now().Add(-time.Hour)}
				rewind(i.File)
			})
			l.await(id, "the import has failed", 0, func() bool { return l.image(id).State == hcp.ImageFailed })
			l.idle(id, 0)
			l.isObserving.Store(true)
			l.idle(id, 0)
			l.idle(id, time.Hour)
			if !l.has("a1") || !l.has("b1") {
				t.Errorf("the nodes have %v and %v", l.files("a1"), l.files("b1"))
			}
		})
	}
}

func TestReplicaSurvivesARenameAfterTheFirstReleaseHasDroppedItsChecksum(t *testing.T) {
	l := newLab(t)
	l.up("a1")
	id := l.upload("a1", l.gzipped())
	l.awaitHolders(id, "a1")
	l.down("a1")
	l.rewrite(id, func(i *hcp.Image) { i.File.SHA256 = "" })
	l.must(os.Rename(filepath.Join(l.dir, "a1"), filepath.Join(l.dir, "a2")))
	l.isHeld.Store(true)
	l.up("a2", "b1")
	l.idle(id, time.Minute)
	l.isHeld.Store(false)
	l.await(id, "the file is copied", time.Minute, func() bool { return l.has("b1") })
	l.awaitHolders(id, "a2", "b1")
}

func TestALateFailureLeavesAFinishedImportAlone(t *testing.T) {
	b := newBench(t, nil)
	content := []byte("a disk")
	id := b.expect(content, "").ID
	if err := b.Append(t.Context(), id, 0, int64(len(content)), bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
	images.Fail(b.Keeper, t.Context(), id, hcp.Errorf(hcp.CodeCancelled, "upload_expired", "the import timed out"))
	if _, err := os.Stat(filepath.Join(b.dir, "images", string(id))); err != nil {
		t.Error(err)
	}
}

func TestACorruptFileIsNotConverted(t *testing.T) {
	file, b := sample(t, sourceDisk(), "vmdk; cp d.vmdk d"), newBench(t, []hcp.ImageFormat{hcp.FormatRaw})
	b.Stop()
	id := b.expect(file, "").ID
	if err := b.Append(t.Context(), id, 0, int64(len(file)), bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	copy(file[len(file)-512:], "damaged")
	if err := os.WriteFile(filepath.Join(b.dir, "images", string(id)), file, 0o600); err != nil {
		t.Fatal(err)
	}
	b.start(filepath.Join(b.dir, "images"))
	i := b.until(id, "the copy has ended", func(i hcp.Image) bool { return isReady(b.cluster)(i) || i.Copies[b.cluster].Fault != nil })
	if isReady(b.cluster)(i) {
		t.Error("the cluster got a conversion of the corrupt file")
	}
}
