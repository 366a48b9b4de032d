package services_test

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// beforeDelete returns the kind with a hook that runs once, just before the next call of its delete step.
func beforeDelete() (kind.Registry, *atomic.Pointer[func() error]) {
	var hook atomic.Pointer[func() error]
	return kind.Registry{buckets.Kind().WithSteps(func(job hcp.JobKind, s kind.JobStep) kind.JobStep {
		if do := s.Do; do != nil && job.Word() == resource.Delete {
			s.Do = func(ctx context.Context, r resource.Resource, j *kind.Job) (json.RawMessage, error) {
				if f := hook.Swap(nil); f != nil {
					if err := (*f)(); err != nil {
						return r.Status, err
					}
				}
				return do(ctx, r, j)
			}
		}
		return s
	})}, &hook
}

func TestAnUploadAfterTheCheckIsKeptAlsoAfterAFailedForcedDelete(t *testing.T) {
	all, hook := beforeDelete()
	w, name := newBucketWorld(t, all)
	hook.Store(new(func() error { return hcp.Errorf(hcp.CodeConflict, "broken", "the step failed") }))
	answer, err := w.ForceDelete(buckets.KindBucket, "photos")
	w.expectAnswer("job: broken", answer, err)

	hook.Store(new(func() error {
		w.Storage.Fill(name, objectstore.Usage{Bytes: 4096, Objects: 1})
		return nil
	}))
	failed := w.expect("job: "+objectstore.ReasonNotEmpty, resource.Delete, nil)
	answer, err = w.Command(hcp.VerbRetry, failed)
	if w.expectAnswer("job: "+objectstore.ReasonNotEmpty, answer, err); w.bucket().Name != name {
		t.Fatal("the bucket is gone")
	}
}

func TestForceSurvivesARetry(t *testing.T) {
	all, hook := beforeDelete()
	w, name := newBucketWorld(t, all)
	w.Storage.Fill(name, objectstore.Usage{Bytes: 4096, Objects: 1})
	hook.Store(new(func() error { return hcp.Errorf(hcp.CodeConflict, "broken", "the step failed") }))
	answer, err := w.ForceDelete(buckets.KindBucket, "photos")
	failed := w.expectAnswer("job: broken", answer, err)
	w.Restart()
	answer, err = w.Command(hcp.VerbRetry, failed)
	if w.expectAnswer("", answer, err); w.bucket().ID != "" {
		t.Error("the provider still has the bucket")
	}
}
