package netsync_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

func (w storageWorld) expectRefusal(reason string, _ hcp.Answer, err error) {
	w.t.Helper()
	if !objectstore.Is(err, reason) {
		w.t.Errorf("got %v, want %s", err, reason)
	}
}

// ST9: copying parts and presigned POSTs need a key and its buckets to name each other, whichever is created first.
func TestKeysAndBucketsNameEachOther(t *testing.T) {
	w := newStorageWorld(t)
	first, full := w.create("bucket", fields{}), w.create("storage-key", fields{})
	scoped, second := w.create("storage-key", fields{"bucket": first, "read_only": true}), w.create("bucket", fields{})
	expect := func(key string, bucketIDs ...string) {
		t.Helper()
		var names []string
		for _, id := range bucketIDs {
			names = append(names, w.bucket(id).Name)
		}
		if k := w.objects()[key].(objectstore.Key); !slices.Equal(slices.Sorted(slices.Values(k.Buckets)), slices.Sorted(slices.Values(names))) {
			t.Errorf("the key is %+v, want access to %v", k, names)
		}
	}
	expect(full, first, second)
	expect(scoped, first)
	if len(w.bucket(first).Keys) != 2 || len(w.bucket(second).Keys) != 1 {
		t.Errorf("the provider has %+v", w.objects())
	}

	answer, err := w.Submit("storage-key", resource.Update, scoped, fields{"read_only": false})
	w.expectRefusal("immutable", answer, err)
	answer, err = w.Submit("storage-key", resource.Create, "", fields{"name": "unset", "bucket": ""})
	w.expectRefusal("empty_value", answer, err)
	if _, err := w.Submit("bucket", resource.Delete, first, nil); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Errorf("the delete of a key's only bucket: %v", err)
	}

	w.storage.Lose(w.bucket(second).Name)
	w.do("storage-key", resource.Delete, w.create("storage-key", fields{}), nil)
	w.do("bucket", resource.Delete, second, nil)
	expect(full, first)
}

// The previous release would give a scoped key full access.
func TestAScopedKeyWaitsForItsFormat(t *testing.T) {
	w := newStorageWorld(t)
	installation, record, err := persistence.ReadInstallation(t.Context(), w.Store)
	w.check(err)
	delete(installation.Formats, hcp.FormatScopedKeys)
	w.put(record.Kind, record.ID, "", "", installation)
	for _, body := range []fields{{"name": "a", "read_only": true}, {"name": "b", "bucket": w.create("bucket", fields{})}} {
		answer, err := w.Submit("storage-key", resource.Create, "", body)
		w.expectRefusal("upgrade_incomplete", answer, err)
	}
	w.create("storage-key", fields{})
}

func (w storageWorld) adopt(a buckets.Adoption) (hcp.Answer, error) {
	var r resource.Request
	if err := (buckets.Orphans{Store: w.Store, Providers: w.syncer.Providers}).Adopt(w.t.Context(), a, &r); err != nil {
		return hcp.Answer{}, err
	}
	return w.SubmitRequest(r)
}

func (w storageWorld) mustAdopt(a buckets.Adoption) hcp.Answer {
	w.t.Helper()
	answer, err := w.adopt(a)
	w.check(err)
	return answer
}

func (w storageWorld) expectOrphans(want ...string) {
	w.t.Helper()
	got, err := buckets.OrphanBuckets(w.t.Context(), w.Store, backend.Provider{ID: "prov_object-storage"})
	if err != nil || !slices.Equal(got, want) {
		w.t.Errorf("the orphans are %v, %v; want %v", got, err, want)
	}
}

// ST3: buckets that a restored or new store did not know were in no list, and nothing could adopt them.
func TestOrphanedBucketsAreFoundAndAdopted(t *testing.T) {
	w := newStorageWorld(t)
	orphan := func(name string) objectstore.Bucket {
		id := w.ids.New(hcp.IDKindOf(buckets.KindBucket))
		return objectstore.Bucket{ID: id, Name: objectstore.BucketName(name, id), Project: "prj_gone", QuotaBytes: 3 << 30, Versioning: true}
	}
	own, foreign := orphan("later"), orphan("theirs")
	w.tamper(own.ID, own)
	w.storage.Fill(own.Name, objectstore.Usage{Bytes: 4<<30 + 1, Objects: 1})
	lost, err := w.storage.Driver().Open(backend.Config{Installation: "lost"})
	w.check(err)
	_, err = lost.Sync(t.Context(), foreign.ID, backendtest.Want(foreign))
	w.check(err)
	known, key := w.bucket(w.create("bucket", fields{})).Name, w.create("storage-key", fields{})

	resume := w.freeze(hcp.Freeze{Scope: hcp.FreezeAll, Observe: true})
	w.lead()
	w.expectOrphans(own.Name, foreign.Name)
	resume()
	for reason, name := range map[string]string{"not_an_orphan": known, "not_found": "x" + own.Name, "other_installation": foreign.Name} {
		answer, err := w.adopt(buckets.Adoption{BucketName: name})
		w.expectRefusal(reason, answer, err)
	}
	for _, a := range []buckets.Adoption{{BucketName: own.Name, Name: "renamed"}, {BucketName: foreign.Name, TakeOver: true}} {
		w.await(w.mustAdopt(a).Job, hcp.JobSucceeded)
	}
	w.expectOrphans()
	if b := w.bucket(own.ID); b.Name != own.Name || b.Project != w.Project.ID || !b.Versioning || b.IsPublic || b.QuotaBytes != 5<<30 {
		t.Errorf("the adopted bucket is %+v", b)
	}
	if len(w.storage.Objects("lost")) > 0 || len(w.objects()[key].(objectstore.Key).Buckets) != 3 {
		t.Errorf("after the takeover the provider has %+v", w.objects())
	}
}

// The rollback of a create removes the bucket, which an adoption has not made.
func TestACancelledAdoptionLeavesTheBucket(t *testing.T) {
	w := newStorageWorld(t)
	id := w.ids.New(hcp.IDKindOf(buckets.KindBucket))
	w.tamper(id, objectstore.Bucket{ID: id, Name: objectstore.BucketName("later", id), Project: "prj_gone"})
	w.cancelled(func() hcp.Answer { return w.mustAdopt(buckets.Adoption{BucketName: w.bucket(id).Name}) })
	if w.lead(); w.objects()[id] == nil || w.bucket(id).Project != "prj_gone" {
		t.Errorf("the provider has %+v", w.objects())
	}
}

// The events of the deleted record prevented another adoption.
func TestACancelledTakeOverCanBeRepeated(t *testing.T) {
	w := newStorageWorld(t)
	id := w.ids.New(hcp.IDKindOf(buckets.KindBucket))
	a := buckets.Adoption{BucketName: objectstore.BucketName("theirs", id), TakeOver: true}
	lost, err := w.storage.Driver().Open(backend.Config{Installation: "lost"})
	w.check(err)
	_, err = lost.Sync(t.Context(), id, backendtest.Want(objectstore.Bucket{ID: id, Name: a.BucketName}))
	w.check(err)
	w.cancelled(func() hcp.Answer { return w.mustAdopt(a) })
	w.do("bucket", resource.Delete, id, nil)
	w.await(w.mustAdopt(a).Job, hcp.JobSucceeded)
	if w.lead(); w.bucket(id).Project != w.Project.ID {
		t.Errorf("the provider has %+v", w.objects())
	}
}

func TestTheBucketOfAnAbandonedDeleteCanBeAdopted(t *testing.T) {
	w := newStorageWorld(t)
	id := w.create("bucket", fields{})
	name := w.bucket(id).Name
	w.storage.Fill(name, objectstore.Usage{Objects: 1})
	job := w.submit("bucket", resource.Delete, id, nil).Job
	w.Await("the delete has failed", func() bool { return w.Job(job).State.Final() })
	w.abandon(job)
	w.lead()
	w.expectOrphans(name)
	w.await(w.mustAdopt(buckets.Adoption{BucketName: name}).Job, hcp.JobSucceeded)
	w.expectOrphans()
}

// Only the log told of a bucket that was deleted after the backup, or outside HCP.
func TestALostBucketIsListedUntilItIsBackOrDeleted(t *testing.T) {
	w := newStorageWorld(t)
	expect := func(want int) []netsync.Lost {
		t.Helper()
		lost, err := netsync.ListLost(t.Context(), w.Store, buckets.RecordLost, 10)
		if err != nil || len(lost) != want {
			t.Fatalf("the lost buckets are %+v, %v; want %d", lost, err, want)
		}
		return lost
	}
	back, deleted := w.bucket(w.create("bucket", fields{})), w.bucket(w.create("bucket", fields{}))
	w.create("bucket", fields{})
	w.storage.Lose(back.Name)
	w.storage.Lose(deleted.Name)
	w.lead()
	first := expect(2)
	if w.lead(); !slices.Equal(expect(2), first) {
		t.Error("a new leader has changed the times")
	}
	w.do("bucket", resource.Delete, deleted.ID, nil)
	expect(1)
	back.IsNew = true
	w.tamper(back.ID, back)
	w.pass(driftInterval)
	expect(0)
}
