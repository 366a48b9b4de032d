package backendtest

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

func idOf(prefix, name string) string {
	sum := sha256.Sum256([]byte(name))
	return prefix + hex.EncodeToString(sum[:16])
}

// Bucket returns a new private bucket of 1 MiB whose ID is derived from its name.
func Bucket(project hcp.ProjectID, name string) objectstore.Bucket {
	id := idOf(objectstore.BucketPrefix, name)
	return objectstore.Bucket{ID: id, Name: objectstore.BucketName(name, id), Project: project, QuotaBytes: 1 << 20, IsNew: true}
}

// Key returns a key whose ID is derived from a name.
func Key(project hcp.ProjectID, name string) objectstore.Key {
	return objectstore.Key{ID: idOf(objectstore.KeyPrefix, name), Project: project}
}

// ObjectStorage is the fixture of an object storage provider. Each update changes one setting.
func ObjectStorage(installation string) Fixture {
	b := Bucket("prj_one", installation)
	f := Fixture{Objects: []backend.Object{b, Key(b.Project, installation)}}
	b.QuotaBytes *= 2
	f.Updates = append(f.Updates, b)
	b.Versioning = true
	f.Updates = append(f.Updates, b)
	b.IsPublic = true
	f.Updates = append(f.Updates, b)
	k := f.Objects[1].(objectstore.Key)
	b.Keys = []objectstore.Key{k}
	k.Buckets = []string{b.Name}
	f.Updates = append(f.Updates, b, k)
	return f
}

// Data reaches a provider's buckets past the Backend.
type Data struct {
	// Put stores an object of 4,096 bytes with the key, and Lose removes the bucket.
	Put  func(t *testing.T, b objectstore.Bucket, k objectstore.Key)
	Lose func(t *testing.T, b objectstore.Bucket)
}

// RunObjectStorage runs the rules of objectstore.Gateway, in addition to those of Run.
func RunObjectStorage(t *testing.T, s Suite, data Data) {
	Run(t, s)
	start := func(t *testing.T, name string) (*installation, objectstore.Gateway, objectstore.Bucket) {
		in := s.install(t, name)
		in.createAll()
		return in, in.backend.(objectstore.Gateway), in.Objects[0].(objectstore.Bucket)
	}
	t.Run("OnlyPurgeRemovesData", func(t *testing.T) {
		in, g, b := start(t, "purge")
		if u, err := g.Usage(t.Context(), b.Name); err != nil || u != (objectstore.Usage{IsEmpty: true}) {
			t.Errorf("Usage of a new bucket = %+v, %v", u, err)
		}
		data.Put(t, b, in.Objects[1].(objectstore.Key))
		if _, err := g.Sync(t.Context(), b.ID, Want(nil)); !objectstore.Is(err, objectstore.ReasonNotEmpty) {
			t.Errorf("Sync to remove a bucket with an object: %v; want NotEmpty", err)
		}
		if _, err := s.install(t, "stranger").backend.(objectstore.Gateway).Purge(t.Context(), b.Name); err != nil {
			t.Errorf("Purge by another installation: %v; want nothing to do", err)
		}
		in.expectDrift(in.Objects)
		if u, err := g.Usage(t.Context(), b.Name); err != nil || u != (objectstore.Usage{Bytes: 4096, Objects: 1}) {
			t.Errorf("Usage = %+v, %v; want the object", u, err)
		}
		for range 2 {
			if isDone, err := g.Purge(t.Context(), b.Name); !isDone || err != nil {
				t.Errorf("Purge = %t, %v", isDone, err)
			}
		}
		in.expectDrift(in.Objects[1:])
	})
	t.Run("ALostBucketIsNotCreatedAgain", func(t *testing.T) {
		in, g, b := start(t, "lost")
		b.IsNew = false
		all := []backend.Object{b, in.Objects[1]}
		in.expectDrift(all)
		data.Lose(t, b)
		_, syncErr := g.Sync(t.Context(), b.ID, Want(b))
		_, usageErr := g.Usage(t.Context(), b.Name)
		if !objectstore.Is(syncErr, objectstore.ReasonLost) || !objectstore.Is(usageErr, objectstore.ReasonLost) {
			t.Errorf("Sync: %v; Usage: %v; want Lost", syncErr, usageErr)
		}
		in.expectDrift(all, b)
		b.IsLeaving = true
		in.sync(b.ID, b)
		in.expectDrift([]backend.Object{b, all[1]})
		in.expectDrift(all[1:])
	})
	t.Run("AnotherInstallationFindsAndTakesOverABucket", func(t *testing.T) {
		in, _, b := start(t, "former")
		b.IsNew, b.IsPublic, b.Versioning = false, true, true
		in.sync(b.ID, b)
		next := s.install(t, "next")
		g := next.backend.(objectstore.Gateway)
		expect := func(isForeign bool) {
			t.Helper()
			own, ownErr := g.Names(t.Context(), false)
			all, allErr := g.Names(t.Context(), true)
			if ownErr != nil || allErr != nil || slices.Contains(own, b.Name) == isForeign || !slices.Contains(all, b.Name) {
				t.Errorf("Names = %v, %v, and with foreign ones %v, %v", own, ownErr, all, allErr)
			}
			want := objectstore.Found{Name: b.Name, Project: b.Project, IsForeign: isForeign,
				IsPublic: true, Versioning: true, QuotaBytes: b.QuotaBytes}
			if got, err := g.Inspect(t.Context(), b.Name); err != nil || got != want {
				t.Errorf("Inspect = %+v, %v; want %+v", got, err, want)
			}
		}
		expect(true)
		b.Project, b.TakesOver = "prj_two", true
		next.change(b.ID, b)
		expect(false)
		in.expectDrift(in.Objects[1:])
		next.sync(b.ID, nil)
		if _, err := g.Inspect(t.Context(), b.Name); !objectstore.Is(err, objectstore.ReasonLost) {
			t.Errorf("Inspect of a removed bucket: %v; want Lost", err)
		}
	})
	t.Run("AnOutageIsNoEmptyBucket", func(t *testing.T) {
		in, _, b := start(t, "down")
		down := in.open(s.Unreachable).(objectstore.Gateway)
		_, usageErr := down.Usage(t.Context(), b.Name)
		isDone, purgeErr := down.Purge(t.Context(), b.Name)
		if isDone || !hcp.IsCode(usageErr, hcp.CodeProviderUnavailable) || !hcp.IsCode(purgeErr, hcp.CodeProviderUnavailable) {
			t.Errorf("Usage: %v; Purge = %t, %v; want PROVIDER_UNAVAILABLE", usageErr, isDone, purgeErr)
		}
	})
}
