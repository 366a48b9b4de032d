package images_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

// resume ends observe mode as hcpctl system resume does.
func (l *lab) resume() {
	l.t.Helper()
	change, err := catalog.NextResume(l.t.Context(), l.store, hcp.Judged{At: l.clock.Now()})
	l.must(err)
	l.must(l.store.Commit(l.t.Context(), persistence.Commit{Records: []persistence.RecordChange{change}}))
	l.isObserving.Store(false)
}

func (l *lab) hasRecovered(node, name string, content []byte) bool {
	got, err := os.ReadFile(filepath.Join(l.dir, node, "recovered", name))
	return err == nil && bytes.Equal(got, content)
}

func TestFilesThatARestoredStoreLacksAreKept(t *testing.T) {
	for name, rewind := range map[string]func(*hcp.Image){
		"backup before the import": nil,
		"backup during the import": func(i *hcp.Image) {
			i.State = hcp.ImageImporting
			i.File = &hcp.ImageFile{Node: "a1", Size: 1, ExpiresAt: time.Now().Add(-time.Hour)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			id := l.replicated()
			l.down("b1") // It misses observe mode.
			l.isObserving.Store(true)
			l.rewrite(id, rewind)
			l.resume()
			l.up("b1")
			l.await(id, "both files are moved aside", time.Second, func() bool {
				return l.hasRecovered("a1", string(id), l.content) && l.hasRecovered("b1", string(id), l.content)
			})

			l.must(os.WriteFile(l.path("a1", id), []byte("a part"), 0o600))
			l.await(id, "a file of the same name is moved aside", time.Second, func() bool {
				return l.hasRecovered("a1", string(id)+"~", []byte("a part"))
			})
			if !l.hasRecovered("a1", string(id), l.content) {
				t.Error("the recovered file was overwritten")
			}
		})
	}
}

func TestFilesOfAnImageThatIsDeletedAfterARestoreAreRemoved(t *testing.T) {
	l := newLab(t)
	l.up("a1")
	id := l.upload("a1", l.content)
	l.resume()
	l.idle(id, 0)
	l.rewrite(id, nil)
	l.await(id, "the file is gone", time.Second, func() bool { return len(l.files("a1")) == 0 })
}

func TestFilesOutlastAStoreThatNeverHadTheirImage(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	l.down("a1")
	l.down("b1")
	record, err := l.store.GetRecord(t.Context(), persistence.RecordImage, string(id))
	l.must(err)
	l.rewrite(id, nil)
	l.up("a1")
	l.await(id, "the file is moved aside", time.Second, func() bool { return l.hasRecovered("a1", string(id), l.content) })

	record.Version = 0
	l.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	l.distribute(id)
}

func TestALoneNodeFindsItsFileAfterARename(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	l.down("a1")
	l.down("b1")
	l.start(filepath.Join(l.dir, "a1"))
	l.distribute(id)

	l.must(os.Truncate(l.path("a1", id), 3))
	l.until(id, "reported as corrupt", func(i hcp.Image) bool { return i.File.NodeErrors["here"] != "" })
}
