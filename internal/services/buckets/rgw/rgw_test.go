package rgw_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/buckets/rgw"
)

const seed = "seed"

func config(g cephtest.Gateway) backend.Config {
	return backend.Config{Endpoint: g.Endpoint, Installation: "test", Clock: clock.Real(),
		Credentials: map[string]hcp.Secret{"access_key": hcp.Secret(g.AccessKey), "secret_key": hcp.Secret(g.SecretKey)},
		Seed:        func(context.Context) ([]byte, error) { return []byte(seed), nil }}
}

func open(t *testing.T, c backend.Config) objectstore.Gateway {
	t.Helper()
	b, err := rgw.Driver().Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b.(objectstore.Gateway)
}

// world is one test's view of the lab.
type world struct {
	*testing.T
	objectstore.Gateway
	lab   *cephtest.Lab
	admin cephtest.Gateway
}

func (w world) sync(objects ...backend.Object) {
	w.Helper()
	for _, o := range objects {
		if _, err := w.Sync(w.Context(), o.ObjectID(), backendtest.Want(o)); err != nil {
			w.Fatal(err)
		}
	}
}

func (w world) remove(id string) error {
	_, err := w.Sync(w.Context(), id, backendtest.Want(nil))
	return err
}

func clientOf(endpoint string, k objectstore.Key) cephtest.Gateway {
	return cephtest.Gateway{Endpoint: endpoint, AccessKey: objectstore.AccessKeyID(k.ID), SecretKey: objectstore.SecretAccessKey([]byte(seed), k.ID).Reveal()}
}

// key creates a key of a project.
func (w world) key(project hcp.ProjectID, name string) cephtest.Gateway {
	k := backendtest.Key(project, w.Name()+name)
	w.sync(k)
	return clientOf(w.admin.Endpoint, k)
}

func (w world) bucket(name string, isVersioned bool) objectstore.Bucket {
	b := backendtest.Bucket("prj_a", w.Name()+name)
	b.Versioning = isVersioned
	w.sync(b)
	return b
}

func (w world) expect(want int, as cephtest.Gateway, method, target, body string, headers ...string) string {
	w.Helper()
	status, response := as.Do(method, target, body, headers...)
	if status != want {
		w.Errorf("%s %s: status %d, want %d: %.300s", method, target, status, want, response)
	}
	return response
}

func (w world) startUpload(as cephtest.Gateway, path string) string {
	id := regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(w.expect(200, as, "POST", path+"?uploads", ""))
	return path + "?uploadId=" + url.QueryEscape(id[1])
}

func (w world) purge(b objectstore.Bucket) (calls int) {
	w.Helper()
	for isDone := false; !isDone; calls++ {
		var err error
		if isDone, err = w.Purge(w.Context(), b.Name); err != nil || calls > 20 {
			w.Fatalf("call %d of Purge: %v", calls, err)
		}
	}
	if _, err := w.Usage(w.Context(), b.Name); !objectstore.Is(err, objectstore.ReasonLost) {
		w.Errorf("Usage after Purge: %v; want no bucket", err)
	}
	return calls
}

func TestOnCeph(t *testing.T) {
	lab := cephtest.Start(t)
	admin := lab.Gateway(t)
	for name, test := range map[string]func(world){
		"Conformance":                    conformance,
		"AKeyCannotChangeWhatHCPSets":    aKeyCannotChangeWhatHCPSets,
		"OnlyTheProjectReadsAndWrites":   onlyTheProjectReadsAndWrites,
		"EveryFullKeyCopiesAndPosts":     everyFullKeyCopiesAndPosts,
		"AScopedKeyStaysInItsScope":      aScopedKeyStaysInItsScope,
		"TheQuotaCountsEverything":       theQuotaCountsEverything,
		"HiddenDataPreventsRemoval":      hiddenDataPreventsRemoval,
		"PurgeTakesManyObjects":          purgeTakesManyObjects,
		"ARemovalLosesNoConfirmedUpload": aRemovalLosesNoConfirmedUpload,
		"ChangesByOthersAreRepaired":     changesByOthersAreRepaired,
		"AnUnreadableBucketHidesNoOther": anUnreadableBucketHidesNoOther,
		"CheckWarnsOfLimitsOnTheOwner":   checkWarnsOfLimitsOnTheOwner,
		"CheckNamesTheFault":             checkNamesTheFault,
	} {
		t.Run(name, func(t *testing.T) { test(world{t, open(t, config(admin)), lab, admin}) })
	}
}

func conformance(w world) {
	closed := httptest.NewServer(nil)
	closed.Close()
	down := config(w.admin)
	down.Endpoint = closed.URL
	backendtest.RunObjectStorage(w.T, backendtest.Suite{Driver: rgw.Driver(), Config: config(w.admin), Unreachable: down, Fixture: backendtest.ObjectStorage},
		backendtest.Data{
			Put: func(t *testing.T, b objectstore.Bucket, k objectstore.Key) {
				world{T: t}.expect(200, clientOf(w.admin.Endpoint, k), "PUT", "/"+b.Name+"/o", strings.Repeat("x", 4096))
			},
			Lose: func(t *testing.T, b objectstore.Bucket) {
				w.lab.Exec(t, "radosgw-admin", "bucket", "rm", "--bucket", b.Name)
			},
		})
}

func aKeyCannotChangeWhatHCPSets(w world) {
	b, key := w.bucket("", true), w.key("prj_a", "")
	path := "/" + b.Name
	w.expect(403, key, "PUT", "/my-own-bucket", "")
	w.expect(403, key, "DELETE", path, "")
	w.expect(403, key, "DELETE", path+"?policy", "")
	w.expect(403, key, "PUT", path+"?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"}]}`)
	w.expect(403, key, "PUT", path+"?acl", "", "X-Amz-Acl: public-read-write")
	w.expect(403, key, "PUT", path+"?versioning", "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
	w.expect(403, key, "PUT", "/admin/bucket?quota&enabled=false&uid=x&bucket="+b.Name, "")

	// What it may set survives a sync.
	rules := filepath.Join(w.TempDir(), "rules.xml")
	if err := os.WriteFile(rules, []byte(`<LifecycleConfiguration><Rule><ID>old</ID><Prefix></Prefix><Status>Enabled</Status>`+
		`<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>`), 0o600); err != nil {
		w.Fatal(err)
	}
	if out, err := key.S3cmd("setlifecycle", rules, "s3:/"+path); err != nil {
		w.Errorf("s3cmd setlifecycle: %v: %s", err, out)
	}
	w.expect(200, key, "PUT", path+"?cors", "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin></CORSRule></CORSConfiguration>")
	if changed, err := w.Sync(w.Context(), b.ID, backendtest.Want(b)); changed || err != nil {
		w.Errorf("Sync = %t, %v; want nothing to repair", changed, err)
	}
	b.IsPublic, b.QuotaBytes, b.Versioning = true, 2<<20, false
	w.sync(b)
	w.expect(200, key, "GET", path+"?lifecycle", "")
	w.expect(200, key, "GET", path+"?cors", "")

	log, err := os.ReadFile(filepath.Join(w.lab.Dir, "client.admin.log"))
	if err != nil || !strings.Contains(string(log), "/admin/metadata/user") || strings.Contains(string(log), key.SecretKey) {
		w.Errorf("the gateway's log has the secret, or no requests: %v", err)
	}
}

func onlyTheProjectReadsAndWrites(w world) {
	b, first, second, stranger := w.bucket("", true), w.key("prj_a", "1"), w.key("prj_a", "2"), w.key("prj_ab", "3")
	path, others := "/"+b.Name, []cephtest.Gateway{stranger, {Endpoint: w.admin.Endpoint}}
	w.expect(200, first, "PUT", path+"/o", "old", "X-Amz-Acl: public-read-write")
	old := regexp.MustCompile(`<VersionId>(.*?)</VersionId>`).FindStringSubmatch(w.expect(200, first, "GET", path+"?versions", ""))[1]
	w.expect(200, first, "PUT", path+"/o", "new", "X-Amz-Acl: public-read")

	// The objects of a removed key stay the project's.
	if err := w.remove(backendtest.Key("prj_a", w.Name()+"1").ID); err != nil {
		w.Fatal(err)
	}
	w.expect(403, first, "GET", path+"/o", "")
	w.expect(200, second, "GET", path+"/o?versionId="+old, "")
	w.expect(200, second, "PUT", path+"/copy", "", "X-Amz-Copy-Source: "+path+"/o")
	w.expect(404, second, "GET", path+"/absent", "")
	w.expect(204, second, "DELETE", path+"/copy", "")

	own := backendtest.Bucket("prj_ab", w.Name()+"own")
	w.sync(own)
	for _, isPublic := range []bool{false, true, false} {
		b.IsPublic = isPublic
		w.sync(b)
		read := map[bool]int{true: 200, false: 403}[isPublic]
		w.expect(read, stranger, "PUT", "/"+own.Name+"/copy", "", "X-Amz-Copy-Source: "+path+"/o")
		for _, other := range others {
			w.expect(read, other, "GET", path+"/o", "")
			w.expect(403, other, "GET", path+"/o?versionId="+old, "")
			w.expect(403, other, "GET", path, "")
			w.expect(403, other, "PUT", path+"/o", "theirs")
			w.expect(403, other, "DELETE", path+"/o", "")
		}
	}
}

func theQuotaCountsEverything(w world) {
	b, key, large := w.bucket("", true), w.key("prj_a", ""), strings.Repeat("x", 400<<10)
	path := "/" + b.Name
	w.expect(200, key, "PUT", path+"/o", large)
	w.expect(200, key, "PUT", w.startUpload(key, path+"/parts")+"&partNumber=1", large)
	w.expect(403, key, "PUT", path+"/copy", "", "X-Amz-Copy-Source: "+path+"/o")
	if response := w.expect(403, key, "PUT", path+"/o", large); !strings.Contains(response, "QuotaExceeded") {
		w.Errorf("a new version over the quota: %s", response)
	}
	if u, err := w.Usage(w.Context(), b.Name); err != nil || u.Bytes != 800<<10 {
		w.Errorf("Usage = %+v, %v; want the object and the part", u, err)
	}
	b.QuotaBytes *= 2
	w.sync(b)
	w.expect(200, key, "PUT", path+"/o", large)

	tiny := backendtest.Bucket("prj_a", w.Name()+"tiny")
	tiny.QuotaBytes = 8192
	w.sync(tiny)
	for i, status := range []int{200, 200, 403} {
		w.expect(status, key, "PUT", fmt.Sprint("/", tiny.Name, "/empty", i), "")
	}
}

// A plain listing shows none of these.
func hiddenDataPreventsRemoval(w world) {
	key := w.key("prj_a", "")
	for name, fill := range map[string]func(path string){
		"an old version":          func(path string) { w.expect(200, key, "PUT", path, "x"); w.expect(204, key, "DELETE", path, "") },
		"an upload without parts": func(path string) { w.startUpload(key, path) },
		"an upload with a part":   func(path string) { w.expect(200, key, "PUT", w.startUpload(key, path)+"&partNumber=1", "x") },
	} {
		b := w.bucket(name, true)
		fill("/" + b.Name + "/o")
		b.Versioning = false
		w.sync(b)
		if err := w.remove(b.ID); !objectstore.Is(err, objectstore.ReasonNotEmpty) {
			w.Errorf("the removal of a bucket with %s: %v; want NotEmpty", name, err)
		}
		w.expect(200, key, "GET", "/"+b.Name, "")
		w.purge(b)
	}
}

func purgeTakesManyObjects(w world) {
	key := w.key("prj_a", "")
	for _, isVersioned := range []bool{false, true} {
		b := w.bucket(fmt.Sprint(isVersioned), isVersioned)
		b.QuotaBytes = 1 << 30
		w.sync(b)
		var wg sync.WaitGroup
		for _, name := range []string{"a%20b%2Bc", "%01control", "dir//../x", "%C3%A9%3F%23%25%26", "_under", "dir/"} {
			wg.Go(func() {
				for i := range 40 {
					w.expect(200, key, "PUT", fmt.Sprint("/", b.Name, "/", name, i), "x")
				}
				w.expect(204, key, "DELETE", "/"+b.Name+"/"+name+"0", "")
			})
		}
		wg.Wait()
		if calls := w.purge(b); calls != 2 {
			w.Errorf("Purge took %d calls, want one for a page and one for the rest", calls)
		}
	}
}

// pausing calls a function in place of the pause between the two checks of a removal.
type pausing struct {
	clock.Clock
	during func()
}

func (p pausing) AfterFunc(_ time.Duration, f func()) func() bool {
	p.during()
	return p.Clock.AfterFunc(0, f)
}

func aRemovalLosesNoConfirmedUpload(w world) {
	key := w.key("prj_a", "")
	for _, arrivesInTime := range []bool{true, false} {
		b := w.bucket(fmt.Sprint(arrivesInTime), false)
		path, c := "/"+b.Name+"/o", config(w.admin)
		finish := key.StartPut(w, path, "data")
		c.Clock = pausing{c.Clock, func() {
			w.expect(403, key, "PUT", path+"2", "data")
			w.expect(403, key, "POST", path+"?uploads", "")
			if arrivesInTime && finish() != 200 {
				w.Error("the upload that had begun was refused")
			}
		}}
		_, err := open(w.T, c).Sync(w.Context(), b.ID, backendtest.Want(nil))
		if !arrivesInTime {
			if status := finish(); err != nil || status != 404 {
				w.Errorf("the removal returned %v, and the late upload has status %d; want 404", err, status)
			}
			continue
		}
		if !objectstore.Is(err, objectstore.ReasonNotEmpty) {
			w.Errorf("the upload succeeded, and the removal returned %v", err)
		}
		b.IsNew, b.IsLeaving = false, true
		w.sync(b)
		w.expect(200, key, "GET", path, "")
	}
}

func changesByOthersAreRepaired(w world) {
	c := config(w.admin)
	c.Installation = "repaired"
	w.Gateway = open(w.T, c)
	b, k := w.bucket("", false), backendtest.Key("prj_a", w.Name())
	w.sync(k)
	key := clientOf(w.admin.Endpoint, k)
	uid := regexp.MustCompile(`hcp-[^"]*` + k.ID).FindString(w.lab.Exec(w, "radosgw-admin", "user", "list"))
	owner, _, _ := strings.Cut(uid, "-prj_")
	for _, change := range []string{
		"quota disable --quota-scope bucket --bucket " + b.Name,
		"user modify --max-buckets 5 --uid " + uid,
		"key rm --access-key " + key.AccessKey + " --uid " + uid,
		"key create --gen-access-key --gen-secret --uid " + uid,
		"user rm --uid " + uid,
	} {
		w.lab.Exec(w, append([]string{"radosgw-admin"}, strings.Fields(change)...)...)
		if ids, err := w.Drifted(w.Context(), []backend.Object{b, k}); len(ids) != 1 || err != nil {
			w.Errorf("after %s: Drifted = %v, %v; want one ID", change, ids, err)
		}
		w.sync(b, k)
		w.expect(200, key, "PUT", "/"+b.Name+"/o", "x")
		w.expect(403, key, "PUT", "/my-own-bucket", "")
	}

	// Neither another admin user nor the loss of the owner's key affects the buckets.
	w.lab.Exec(w, "radosgw-admin", "key", "rm", "--uid", owner, "--access-key", objectstore.AccessKeyID(owner))
	w.lab.Exec(w, "radosgw-admin", "user", "create", "--uid", "next", "--display-name", "next", "--access-key", "NEXT", "--secret-key", "next", "--caps", "users=*;buckets=*;metadata=*")
	c.Credentials = map[string]hcp.Secret{"access_key": "NEXT", "secret_key": "next"}
	w.Gateway, b.IsNew, b.IsPublic = open(w.T, c), false, true
	w.sync(b)
	w.expect(200, cephtest.Gateway{Endpoint: w.admin.Endpoint}, "GET", "/"+b.Name+"/o", "")

	// A bucket that the operator has given to someone else is not HCP's to delete.
	w.lab.Exec(w, "radosgw-admin", "bucket", "link", "--bucket", b.Name, "--uid", "next")
	w.purge(b)
	if err := w.remove(b.ID); err != nil {
		w.Error(err)
	}
	w.expect(200, key, "GET", "/"+b.Name+"/o", "")
}

func checkNamesTheFault(w world) {
	w.lab.Exec(w, "radosgw-admin", "user", "create", "--uid", "weak", "--display-name", "weak", "--access-key", "WEAK", "--secret-key", "weak", "--caps", "users=*;buckets=read")
	at := w.admin.Endpoint
	for reason, keys := range map[string][]cephtest.Gateway{
		"credentials_refused": {{Endpoint: at, AccessKey: w.admin.AccessKey, SecretKey: "wrong"}, {Endpoint: at, AccessKey: "NOBODY", SecretKey: "x"}},
		"missing_capability":  {{Endpoint: at, AccessKey: "WEAK", SecretKey: "weak"}, w.key("prj_a", "")},
	} {
		for _, key := range keys {
			if _, _, err := open(w.T, config(key)).Check(w.Context()); !objectstore.Is(err, reason) {
				w.Errorf("Check as %s: %v; want %s", key.AccessKey, err, reason)
			}
		}
	}
	resume := w.lab.Pause(w, cephtest.OSD)
	defer resume()
	ctx, cancel := context.WithTimeout(w.Context(), 2*time.Second)
	defer cancel()
	if _, _, err := w.Check(ctx); !objectstore.Is(err, "unreachable") {
		w.Errorf("Check while the OSD hangs: %v", err)
	}
}
