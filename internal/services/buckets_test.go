package services_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

type bucketWorld struct {
	*kindtest.World
	t *testing.T
}

// newBucketWorld has the bucket photos, and returns its name at the provider.
func newBucketWorld(t *testing.T, all kind.Registry) (bucketWorld, string) {
	t.Parallel()
	w := bucketWorld{kindtest.NewWorld(t, all, kindtest.WithProviders), t}
	w.expect("", resource.Create, body{"name": "photos"})
	return w, w.bucket().Name
}

// bucket returns the provider's only bucket, or zero.
func (w bucketWorld) bucket() (b objectstore.Bucket) {
	for _, o := range w.Objects(objectstore.Service) {
		b = o.(objectstore.Bucket)
	}
	return b
}

// expect checks the reason of a refusal, or "job: " and that of a failed job, or that the job succeeds.
func (w bucketWorld) expect(want, verb string, b body) hcp.Job {
	w.t.Helper()
	answer, err := w.Submit(buckets.KindBucket, verb, "photos", b)
	return w.expectAnswer(want, answer, err)
}

func (w bucketWorld) expectAnswer(want string, answer hcp.Answer, err error) (job hcp.Job) {
	w.t.Helper()
	var got string
	if err != nil {
		got = hcp.AsError(err).Reason
	} else if w.Settle(); w.Job(answer.Job).State != hcp.JobSucceeded {
		job = w.Job(answer.Job)
		got = "job: " + job.Error.Reason
	}
	if got != want {
		w.t.Fatalf("got %q (%v), want %q", got, err, want)
	}
	return job
}

func TestAQuotaCannotShrinkBelowTheUsage(t *testing.T) {
	w, name := newBucketWorld(t, services.All())
	w.Storage.Fill(name, objectstore.Usage{Bytes: 3<<30 + 1, Objects: 1})
	w.expect("quota_below_usage", resource.Update, body{"quota_gib": 3})
	w.expect("out_of_range", resource.Update, body{"quota_gib": -1})
	w.expect("out_of_range", resource.Update, body{"quota_gib": 1 << 40})
	w.expect("", resource.Update, body{"quota_gib": 4, "name": "pictures"})
	if b := w.bucket(); b.QuotaBytes != 4<<30 || b.Name != name {
		t.Errorf("the provider has %+v, want 4 GiB under the old name", b)
	}
}

func TestOnlyAForcedDeleteRemovesData(t *testing.T) {
	w, name := newBucketWorld(t, services.All())
	w.Storage.Fill(name, objectstore.Usage{}) // such as an upload without parts
	w.expect(objectstore.ReasonNotEmpty, resource.Delete, nil)
	w.expect("", resource.Update, body{"versioning": true})
	answer, err := w.ForceDelete(buckets.KindBucket, "photos")
	if w.expectAnswer("", answer, err); w.bucket().ID != "" {
		t.Error("the provider still has the bucket")
	}
}

func TestALostBucketCanOnlyBeDeleted(t *testing.T) {
	w, name := newBucketWorld(t, services.All())
	w.Storage.Lose(name)
	w.expect("job: "+objectstore.ReasonLost, resource.Update, body{"access": "public-read"})
	w.expect("", resource.Delete, nil)
	if w.expect("", resource.Create, body{"name": "photos"}); w.bucket().Name == name {
		t.Error("a new bucket has the name of the deleted one")
	}
}

func TestEveryNameGivesAValidBucketName(t *testing.T) {
	id := objectstore.BucketPrefix + strings.Repeat("0f", 16)
	for _, name := range []string{"a", "My_Photos.2026", "写真", "--x--", "192.0.2.1", "xn--a", strings.Repeat("ab-", 40), strings.Repeat("a", 29) + " b"} {
		got := objectstore.BucketName(name, id)
		if len(got) > 63 || !regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)+$`).MatchString(got) || objectstore.BucketID(got) != id {
			t.Errorf("%q gives %q", name, got)
		}
	}
}

func TestAKeysSecretIsInTheResponseAndNotStored(t *testing.T) {
	w, _ := newBucketWorld(t, services.All())
	answer, err := w.Submit(buckets.KindKey, resource.Create, "", body{"name": "app"})
	w.expectAnswer("", answer, err)
	seed, err := auth.StorageKeySeed(w.Store, w.Sealer())(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	secret := objectstore.SecretAccessKey(seed, string(answer.VM)).Reveal()
	if !strings.Contains(string(answer.Body), `"secret_access_key":"`+secret+`"`) {
		t.Errorf("the response lacks the secret that the provider gets: %s", answer.Body)
	}
	stored, err := w.Store.LoadResource(t.Context(), string(answer.VM))
	if r := stored.Resource; err != nil || len(r.Secrets) > 0 || strings.Contains(string(r.Status), secret) {
		t.Errorf("the store has the secrets %v and the status %s: %v", r.Secrets, r.Status, err)
	}
}
