package images_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// replicated starts the nodes, and returns an image that a1 and b1 hold.
func (l *lab) replicated(more ...string) hcp.ImageID {
	l.t.Helper()
	l.up(append(more, "a1", "b1")...)
	id := l.upload("a1", l.content)
	l.awaitHolders(id, "a1", "b1")
	return id
}

// rewrite changes the record as a request would, or deletes it if change is nil.
func (l *lab) rewrite(id hcp.ImageID, change func(*hcp.Image)) {
	l.t.Helper()
	l.await(id, "the record is written", 0, func() bool {
		r, err := l.store.GetRecord(l.t.Context(), persistence.RecordImage, string(id))
		l.must(err)
		if change != nil {
			var i hcp.Image
			l.must(json.Unmarshal(r.Body, &i))
			change(&i)
			r.Body, err = json.Marshal(i)
			l.must(err)
		}
		commit := persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: change == nil}}}
		return l.store.Commit(l.t.Context(), commit) == nil
	})
}

func (l *lab) distribute(id hcp.ImageID) {
	l.t.Helper()
	l.rewrite(id, func(i *hcp.Image) { i.Ask(l.cluster, time.Now()) })
	l.await(id, "the cluster has the image", 0, func() bool { return isReady(l.cluster)(l.image(id)) })
	l.mu.Lock()
	defer l.mu.Unlock()
	if !bytes.Equal(l.got, l.content) {
		l.t.Error("the cluster got other bytes")
	}
}

func (l *lab) corrupt(node string, id hcp.ImageID) {
	l.t.Helper()
	l.must(os.WriteFile(l.path(node, id), make([]byte, len(l.content)), 0o600))
}

func (l *lab) gzipped() []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(l.content)
	l.must(errors.Join(err, w.Close()))
	return packed.Bytes()
}

func TestALostNodeIsReplaced(t *testing.T) {
	l := newLab(t)
	id := l.replicated("a2")
	l.down("a1")
	l.distribute(id)
	l.idle(id, 0)
	if l.opened.Load() != 1 {
		t.Error("the file was copied although its node may only be restarting")
	}
	l.clock.skip(5 * time.Minute)
	l.awaitHolders(id, "a2", "b1")

	l.up("a1") // It returns with a copy that is no longer needed.
	l.awaitHolders(id, "a2", "b1")
}

func TestReplicaOfAnUnpackedImageServesClusters(t *testing.T) {
	l := newLab(t)
	l.up("a1", "b1")
	id := l.upload("a1", l.gzipped())
	l.awaitHolders(id, "a1", "b1")
	l.down("a1")
	l.distribute(id)
}

func TestReplicasWaitForTheFormatAndIncludeOlderImages(t *testing.T) {
	l := newLab(t)
	l.isHeld.Store(true)
	l.up("a1", "b1")
	id := l.upload("a1", l.gzipped())
	l.awaitHolders(id, "a1")
	l.rewrite(id, func(i *hcp.Image) { i.File.SHA256 = "" }) // as the first release does
	l.idle(id, time.Minute)
	if f := l.image(id).File; l.opened.Load() > 0 || f.Replicas != nil || f.NodeErrors != nil {
		t.Fatalf("before the format is enabled: %+v", f)
	}
	l.isHeld.Store(false)
	l.awaitHolders(id, "a1", "b1")
}

func TestReplicaRepairsADamagedDirectory(t *testing.T) {
	for name, damage := range map[string]func(l *lab, node string, id hcp.ImageID){
		"empty":     func(l *lab, node string, _ hcp.ImageID) { l.must(os.RemoveAll(filepath.Join(l.dir, node))) },
		"truncated": func(l *lab, node string, id hcp.ImageID) { l.must(os.Truncate(l.path(node, id), 3)) },
		"corrupt":   (*lab).corrupt,
	} {
		for _, node := range []string{"a1", "b1"} {
			t.Run(name+" "+node, func(t *testing.T) {
				l := newLab(t)
				id := l.replicated()
				l.down(node)
				damage(l, node, id)
				l.up(node)
				l.awaitHolders(id, "a1", "b1")
			})
		}
	}
}

func TestReplicaReplacesAFileThatDecaysWhileItsNodeRuns(t *testing.T) {
	for name, notice := range map[string]func(*lab, hcp.ImageID){
		"use":   (*lab).distribute,
		"scrub": func(l *lab, _ hcp.ImageID) { l.clock.skip(7 * 24 * time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			id := l.replicated()
			before, err := os.Stat(l.path("a1", id))
			l.must(err)
			l.isHeld.Store(true) // No node looks before the time is put back.
			l.idle(id, 0)
			l.corrupt("a1", id)
			l.must(os.Chtimes(l.path("a1", id), time.Time{}, before.ModTime()))
			l.isHeld.Store(false)
			notice(l, id)
			l.awaitHolders(id, "a1", "b1")
		})
	}
}

func TestReplicaOnAHungDiskDoesNotCount(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	disk, respond := context.WithCancel(t.Context())
	defer respond()
	check := func() error { return images.CheckDisk(l.keeper("a1"), t.Context(), func() { <-disk.Done() }) }
	l.must(check()) // A slow disk is not a hung one.
	l.await(id, "the disk counts as hung", 0, func() bool { return check() != nil })
	l.idle(id, time.Minute)
	if f := l.image(id).File; imagereplica.Holds(f, "a1") || !strings.Contains(f.NodeErrors["a1"], "does not respond") {
		t.Fatalf("the record is %+v", f)
	}
	l.distribute(id)
	respond()
	l.awaitHolders(id, "a1", "b1")
}

func TestReplicaSurvivesARenameOfTheLastHolder(t *testing.T) {
	l := newLab(t)
	l.up("a1")
	id := l.upload("a1", l.content)
	l.down("a1")
	l.must(os.Rename(filepath.Join(l.dir, "a1"), filepath.Join(l.dir, "a2")))
	l.isHeld.Store(true)
	l.up("a2", "b1")
	l.idle(id, time.Minute)
	l.isHeld.Store(false)
	l.await(id, "the file is copied", time.Minute, func() bool { return l.has("b1") })
	l.awaitHolders(id, "a2", "b1")
}

func TestReplicaIsNotMadeOfACorruptFileUntilThatIsRestored(t *testing.T) {
	l := newLab(t)
	l.up("a1")
	id := l.upload("a1", l.content)
	l.corrupt("a1", id)
	l.up("b1")
	l.await(id, "the corruption is recorded", 0, func() bool { return strings.Contains(l.image(id).File.NodeErrors["a1"], "checksum") })
	l.idle(id, time.Minute)
	if f := l.image(id).File; len(imagereplica.Holders(f)) > 0 || len(l.files("a1")) != 1 {
		t.Fatalf("the record is %+v, and the node has %v", f, l.files("a1"))
	}
	l.must(os.WriteFile(l.path("a1", id)+"-restored", l.content, 0o600))
	l.must(os.Rename(l.path("a1", id)+"-restored", l.path("a1", id)))
	l.awaitHolders(id, "a1", "b1")
}

func TestReplicaGoesElsewhereUntilTheOtherZoneWorks(t *testing.T) {
	for why, stream := range map[string]func(size int) io.Reader{
		"i/o timeout":    func(int) io.Reader { return iotest.ErrReader(os.ErrDeadlineExceeded) },
		"unexpected EOF": func(int) io.Reader { return strings.NewReader("a") },
		"checksum":       func(size int) io.Reader { return bytes.NewReader(make([]byte, size)) },
	} {
		t.Run(why, func(t *testing.T) {
			l := newLab(t)
			var isRepaired atomic.Bool
			l.tamper = func(_ context.Context, to string) io.Reader {
				if to != "b1" || isRepaired.Load() {
					return nil
				}
				return stream(len(l.content))
			}
			l.up("a1", "a2", "b1")
			id := l.upload("a1", l.content)
			l.awaitHolders(id, "a1", "a2")
			l.await(id, "the cause is recorded", time.Second, func() bool {
				return strings.Contains(l.image(id).File.NodeErrors["b1"], why)
			})
			isRepaired.Store(true)
			l.awaitHolders(id, "a1", "b1")
		})
	}
}

func TestReplicaThatHangsBlocksNoDistribution(t *testing.T) {
	l := newLab(t)
	l.tamper = func(ctx context.Context, _ string) io.Reader {
		<-ctx.Done()
		return iotest.ErrReader(ctx.Err())
	}
	l.up("a1", "b1")
	id := l.upload("a1", l.content)
	l.await(id, "the copy has begun", 0, func() bool { return l.opened.Load() > 0 })
	l.distribute(id)
	l.down("b1")
	if f := l.image(id).File; len(l.files("b1")) > 0 || f.NodeErrors != nil {
		t.Errorf("a stop left %v and %+v", l.files("b1"), f)
	}
}

func TestReplicaStaysOnUncertainKnowledge(t *testing.T) {
	for name, doubt := range map[string]func(*lab){
		"observe mode":    func(l *lab) { l.isObserving.Store(true) },
		"no member list":  func(l *lab) { l.isHeld.Store(true) },
		"no confirmation": func(l *lab) { l.refusesConfirm.Store(true) },
		"no commit":       func(l *lab) { l.faults.Add(fault.Rule{Method: "Commit", Err: errors.New("the store is gone")}) },
		"no read":         func(l *lab) { l.faults.Add(fault.Rule{Method: "GetRecord", Err: errors.New("the store is gone")}) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			id := l.replicated()
			l.must(os.Mkdir(filepath.Join(l.dir, "a2"), 0o700))
			l.must(os.WriteFile(l.path("a2", id), l.content, 0o600))
			doubt(l)
			l.up("a2")
			l.idle(id, time.Minute)
			// Not has, because the marker of an attempt to remove the file may be beside it.
			if got, _ := os.ReadFile(l.path("a2", id)); !bytes.Equal(got, l.content) {
				t.Error("the copy was removed")
			}
		})
	}
}

// The record lists two running holders, but the only intact file is on a node that it does not list.
func TestReplicaThatReturnsMayBeTheLastOne(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	l.down("a1")
	l.down("b1")
	l.must(os.Rename(filepath.Join(l.dir, "a1"), filepath.Join(l.dir, "c1")))
	l.corrupt("b1", id)
	l.up("a1", "b1", "c1")
	l.await(id, "two nodes have the file", time.Second, func() bool {
		holders := imagereplica.Holders(l.image(id).File)
		return len(holders) == 2 && l.has(holders[0]) && l.has(holders[1])
	})
}

func TestReplicasOfADeletedImageAreRemoved(t *testing.T) {
	l := newLab(t)
	id := l.replicated()
	l.down("b1")
	l.rewrite(id, nil)
	l.commit(persistence.Commit{Events: []hcp.Event{{
		ID: "evt_deleted", Type: hcp.EventResourceDeleted, Subject: hcp.LRNOf("image", string(id)), Time: time.Now(),
	}}})
	_, err := l.store.Publish(t.Context(), 100)
	l.must(err)
	l.idle(id, 0) // A restore looks the same until it has been noticed.
	l.isObserving.Store(true)
	l.idle(id, 0)
	l.idle(id, time.Hour)
	if !l.has("a1") {
		t.Fatal("the file of an image that a restored store lacks was removed")
	}
	l.isObserving.Store(false)
	l.up("b1")
	l.await(id, "all copies are gone", time.Second, func() bool { return len(l.files("a1"))+len(l.files("b1")) == 0 })
}
