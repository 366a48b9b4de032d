package e2e

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func (w bucketWorld) scopedKey(flags string) cephtest.Gateway {
	var created struct{ Resource v1.StorageKey }
	ok(w.t, json.Unmarshal([]byte(w.prints("hcpctl storage-key create -o json "+flags, "secret_access_key")), &created))
	k := created.Resource
	return cephtest.Gateway{Endpoint: k.Endpoint, AccessKey: k.AccessKeyID, SecretKey: k.SecretAccessKey}
}

// expectCopy copies an object into a new multipart upload in a bucket.
func (w bucketWorld) expectCopy(want int, as cephtest.Gateway, source, bucket string) {
	w.t.Helper()
	upload := regexp.MustCompile(`<UploadId>(.*?)<`).FindStringSubmatch(w.expect(http.StatusOK, as, "POST", bucket+"/copy?uploads", ""))[1]
	status, text := as.Do("PUT", bucket+"/copy?partNumber=1&uploadId="+url.QueryEscape(upload), "", "X-Amz-Copy-Source: "+source)
	if status != want {
		w.t.Errorf("a copy of %s has the status %d, want %d: %.300s", source, status, want, text)
	}
}

// ST3: a restored or a new installation could neither list nor adopt the buckets that its store did not know.
func TestOrphanedBucketsAreAdoptedOnCeph(t *testing.T) {
	lab := cephtest.Start(t)
	admin := lab.Gateway(t)
	w := bucketWorld{newShell(t, system(t, harness.Options{}))}
	w.w.UseGateway(admin)
	key, stranger := w.key(w.w.P, "first"), w.key(w.w.Q, "first")
	mine := w.create("mine")
	w.backUpStore()
	logs := w.create("logs --versioning --quota-gib 3")
	w.expect(http.StatusOK, key, "PUT", logs+"/today", "data")
	moved, unknown := w.create("moved"), w.scopedKey("unknown") // Without flags it is a full key.

	w.restoreStore()
	w.eventuallyPrints("ops system status -o json", "buckets_orphaned")
	w.prints("ops bucket orphans -o json", `"objects": 1`)
	w.refuses("hcpctl bucket orphans", "operator")
	w.leaveObserveMode()
	adopt := "ops bucket adopt " + logs[1:] + " --project demo --yes"
	w.prints(adopt+" --dry-run", "logs")
	w.prints(adopt+" --idempotency-key once", "succeeded")
	w.prints(adopt+" --idempotency-key once", "succeeded")
	w.refuses(adopt, "already in a project")
	w.prints("hcpctl bucket get logs -o json", `"quota_gib": 3`)
	w.expect(http.StatusOK, key, "GET", logs+"/today", "")
	w.expect(http.StatusForbidden, stranger, "GET", logs+"/today", "")

	// A key that the restored store does not know could copy parts from a bucket that another project had adopted.
	var theirs v1.StorageKey
	ok(t, w.w.Q.Get("/storage-keys/first").Into(&theirs))
	w.prints("ops bucket adopt "+moved[1:]+" --yes --project "+string(theirs.Project), "succeeded")
	w.expect(http.StatusOK, stranger, "PUT", moved+"/new", "data")
	w.expectCopy(http.StatusForbidden, unknown, moved+"/new", mine)
	w.expectCopy(http.StatusOK, unknown, logs+"/today", mine)
	if status := w.prints("ops system status -o json", "health"); strings.Contains(status, "buckets_orphaned") {
		t.Errorf("after the adoption, the status is %s", status)
	}

	next := bucketWorld{newShell(t, system(t, harness.Options{}))}
	next.w.UseGateway(admin)
	next.eventuallyPrints("ops system status -o json", "buckets_orphaned")
	next.prints("ops provider update rgw --option shared=true", "")
	next.eventuallyPrints("ops system status -o json | grep -c buckets_orphaned", "0")
	next.refuses(adopt, "--take-over")

	// The bucket of a suspended owner stayed suspended, so its take-over never ended.
	stats := lab.Exec(t, "radosgw-admin", "bucket", "stats", "--bucket", logs[1:])
	owner := regexp.MustCompile(`"owner": "(.*?)"`).FindStringSubmatch(stats)[1]
	lab.Exec(t, "radosgw-admin", "user", "suspend", "--uid", owner)
	next.refuses(adopt+" --take-over --no-wait", "user enable --uid "+owner)
	lab.Exec(t, "radosgw-admin", "user", "enable", "--uid", owner)

	next.prints(adopt+" --take-over --name archive", "archive")
	reader := next.scopedKey("reader --read-only --bucket archive")
	next.expect(http.StatusOK, reader, "GET", logs+"/today", "")
	next.expect(http.StatusForbidden, reader, "DELETE", logs+"/today", "")
	next.expect(http.StatusForbidden, key, "GET", logs+"/today", "")
	next.expect(http.StatusOK, next.key(next.w.P, "writer"), "PUT", logs+"/new", "data")
	next.expectCopy(http.StatusForbidden, unknown, logs+"/new", mine)
	next.prints("hcpctl storage-key delete reader --yes && hcpctl bucket delete archive --force --yes", "")
}
