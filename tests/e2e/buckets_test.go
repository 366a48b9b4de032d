package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestBucketsAndKeysWithHcpctl(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	s.prints("ops quota set project demo --bucket-gib 30", "")
	s.prints("hcpctl bucket create Photos --quota-gib 25 --versioning", "photos-")
	s.refuses("hcpctl bucket create logs", "bucket_gib")
	s.refuses("hcpctl bucket update Photos --quota-gib 31", "bucket_gib")
	s.prints("hcpctl bucket usage Photos", "0% of 25 GiB")
	s.prints("hcpctl graph bucket/Photos", "Photos")

	first := s.prints("hcpctl storage-key create ci --idempotency-key once", "AWS_SECRET_ACCESS_KEY=")
	var second struct{ Resource v1.StorageKey }
	ok(t, json.Unmarshal([]byte(s.prints("hcpctl storage-key create next -o json", "secret_access_key")), &second))
	s.prints("hcpctl storage-key create later --no-wait", "AWS_SECRET_ACCESS_KEY=")
	later := s.prints(`hcpctl storage-key create ci --idempotency-key once 2>&1; hcpctl storage-key create try --dry-run -o json
		hcpctl storage-key update next -l a=b -o json; hcpctl storage-key list -o json; hcpctl storage-key history ci -o json
		hcpctl export; ops audit list -o json`, "cannot be shown again")
	files, _ := filepath.Glob(filepath.Join(w.Dir, "*", "*.db*"))
	for _, file := range files {
		data, _ := os.ReadFile(file)
		later += string(data)
	}
	if len(files) == 0 || strings.Contains(later, `"secret_access_key"`) {
		t.Errorf("a later response or one of %d database files has a secret", len(files))
	}
	for _, secret := range []string{regexp.MustCompile(`SECRET_ACCESS_KEY=(\w*)`).FindStringSubmatch(first)[1], second.Resource.SecretAccessKey} {
		if len(secret) != 40 || strings.Contains(later+w.Log(), secret) {
			t.Errorf("the secret %q is too short, or is shown or stored", secret)
		}
	}

	s.refuses(`hcpctl storage-key create unset --bucket ""`, "empty")
	s.refuses(`echo '{"apiVersion":"hcp/v1","kind":"StorageKey","metadata":{"name":"unset"},"spec":{"bucket":""}}' |
		hcpctl apply -f -`, "empty")
	s.prints("hcpctl storage-key create reader --bucket Photos --read-only && hcpctl export", "read_only: true")
	s.refuses("hcpctl bucket delete Photos --yes", "reader")
	s.prints("hcpctl storage-key delete reader --yes", "")

	s.prints("hcpctl bucket delete Photos --yes --force", "")
	s.refuses("ops project delete demo --yes", "storage")
	s.prints("hcpctl storage-key delete ci next later --yes", "")
}

// bucketWorld is hcpd with a real RADOS Gateway.
type bucketWorld struct{ shell }

func (w bucketWorld) create(flags string) (path string) {
	var b struct{ Resource v1.Bucket }
	ok(w.t, json.Unmarshal([]byte(w.prints("hcpctl bucket create -o json "+flags, "active")), &b))
	return "/" + b.Resource.BucketName
}

func (w bucketWorld) key(c *harness.Client, name string) cephtest.Gateway {
	var accepted struct {
		Resource v1.StorageKey
		Job      v1.OpsJob
	}
	ok(w.t, c.Post("/storage-keys", name, jsonMap{"name": name}).Into(&accepted))
	c.Succeeds(w.t, accepted.Job.ID, time.Minute)
	return cephtest.Gateway{Endpoint: accepted.Resource.Endpoint, AccessKey: accepted.Resource.AccessKeyID, SecretKey: accepted.Resource.SecretAccessKey}
}

// s3cmd expects success, or a failure with an S3 error.
func (w bucketWorld) s3cmd(key cephtest.Gateway, refusal, line string) string {
	w.t.Helper()
	out, err := key.S3cmd(strings.Fields(line)...)
	if (err != nil) != (refusal != "") || !strings.Contains(out, refusal) {
		w.t.Errorf("s3cmd %s: %v, want %q:\n%s", line, err, refusal, out)
	}
	return out
}

func (w bucketWorld) awaitStatus(want int, as cephtest.Gateway, path string) {
	w.t.Helper()
	harness.Eventually(w.t, time.Minute, "GET "+path+" has the status "+http.StatusText(want), func() string {
		if status, text := as.Do(http.MethodGet, path, ""); status != want {
			return "it responded with " + text
		}
		return ""
	})
}

func TestBucketsOnCeph(t *testing.T) {
	lab := cephtest.Start(t)
	admin := lab.Gateway(t)
	w := bucketWorld{newShell(t, system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__DRIFT_INTERVAL": "2s"}}))}
	w.w.UseGateway(admin)
	photos, key, stranger := w.create("photos --quota-gib 1 --versioning"), w.key(w.w.P, "first"), w.key(w.w.Q, "first")
	anonymous, object := cephtest.Gateway{Endpoint: key.Endpoint}, "s3:/"+photos+"/cat.jpg"
	small, large := filepath.Join(w.dir, "small"), filepath.Join(w.dir, "large")
	w.prints("head -c 6000000 /dev/urandom >small && truncate -s 1020M large", "")

	w.s3cmd(key, "", "put --multipart-chunk-size-mb 5 --acl-public "+small+" "+object)
	w.s3cmd(key, "", "get "+object+" "+small+".copy")
	w.prints("cmp small small.copy && hcpctl bucket usage photos -o json", `"objects": 1`)
	w.s3cmd(key, "QuotaExceeded", "put --disable-multipart --no-check-md5 "+large+" s3:/"+photos)
	w.s3cmd(key, "AccessDenied", "mb s3://my-own")
	w.s3cmd(stranger, "403", "get "+object+" "+small+".stolen")
	w.s3cmd(stranger, "AccessDenied", "put "+filepath.Join(w.dir, "small")+" "+object)

	for _, access := range []struct {
		word   string
		status int
	}{{"private", 403}, {"public-read", 200}, {"private", 403}} {
		w.prints("hcpctl bucket update photos --access "+access.word, access.word)
		if status, _ := anonymous.Do(http.MethodGet, photos+"/cat.jpg", ""); status != access.status {
			t.Errorf("an anonymous read of a %s bucket has status %d", access.word, status)
		}
	}

	// Both keys work during a rotation, and they survive that of the master key.
	next := w.key(w.w.P, "next")
	w.prints("ops system rotate-key --reason yearly", "")
	w.w.Kill()
	w.w.Restart()
	w.s3cmd(key, "", "ls s3:/"+photos)
	w.prints("hcpctl storage-key delete first --yes", "")
	w.s3cmd(key, "InvalidAccessKeyId", "ls s3:/"+photos)
	w.s3cmd(next, "", "del "+object)

	// Only an old version is left.
	jobs := w.prints("hcpctl job list --target-kind bucket -o name", "job_")
	w.refuses("hcpctl bucket delete photos --yes", "--force")
	w.refuses("hcpctl bucket delete photos --yes --dry-run", "bucket_not_empty")
	w.prints("hcpctl bucket delete photos --yes --force --dry-run", "")
	if now := w.prints("hcpctl job list --target-kind bucket -o name", "job_"); now != jobs {
		t.Errorf("a refused delete created a job:\n%s", now)
	}

	// Drift repair restores a key, but not a bucket.
	lost := w.create("lost")
	lab.Exec(t, "radosgw-admin", "bucket", "rm", "--bucket", lost[1:])
	users := lab.Exec(t, "radosgw-admin", "user", "info", "--access-key", next.AccessKey)
	lab.Exec(t, "radosgw-admin", "user", "rm", "--uid", regexp.MustCompile(`"user_id": "(.*)"`).FindStringSubmatch(users)[1])
	w.awaitStatus(200, next, photos)
	w.eventuallyPrints("ops system status -o json", "buckets_lost")
	w.prints("hcpctl bucket explain lost -o json", "bucket_lost")
	w.prints("hcpctl bucket list", "active (missing)")
	w.awaitStatus(404, next, lost)
	w.refuses("hcpctl bucket usage lost", "no longer exists")
	w.prints("hcpctl bucket delete lost --yes", "")

	revive := lab.Kill(t, cephtest.RGW)
	told := w.refuses("hcpctl bucket usage photos", "unreachable") + w.refuses("hcpctl bucket delete photos --yes", "unreachable")
	w.prints("ops provider check rgw 2>&1", "failing")
	w.prints("hcpctl bucket create waits --no-wait", "")
	harness.Eventually(t, time.Minute, "the create explains its wait", func() string {
		if _, out, _ := w.run("hcpctl bucket explain waits"); !strings.Contains(out, "unreachable") {
			return out
		}
		return ""
	})
	if _, out, _ := w.run("hcpctl bucket explain waits -o json"); strings.Contains(told+out, strings.TrimPrefix(admin.Endpoint, "http://")) {
		t.Errorf("a tenant sees the cause:\n%s%s", told, out)
	}
	revive()
	w.prints("hcpctl job wait $(hcpctl job list --target-kind bucket -o name | sed -n 1p)", "")

	w.prints("hcpctl bucket delete waits --yes && hcpctl bucket delete photos --yes --force", "")
	if left := lab.Exec(t, "radosgw-admin", "bucket", "list"); left != "[]" {
		t.Errorf("the gateway still has %s", left)
	}
	if log := w.w.Log(); strings.Contains(log, admin.SecretKey) || strings.Contains(log, next.SecretKey) {
		t.Error("a secret is in the log")
	}
}
