package rgw_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// connect syncs the buckets and keys of one project as they are derived from the store, and returns the keys' clients.
func (w world) connect(buckets []objectstore.Bucket, keys ...objectstore.Key) (clients []cephtest.Gateway) {
	w.Helper()
	var all []backend.Object
	for _, b := range buckets {
		b.Keys = slices.DeleteFunc(slices.Clone(keys), func(k objectstore.Key) bool { return !k.Covers(b.ID) })
		all = append(all, b)
	}
	for _, k := range keys {
		for _, b := range buckets {
			if k.Covers(b.ID) {
				k.Buckets = append(k.Buckets, b.Name)
			}
		}
		all, clients = append(all, k), append(clients, clientOf(w.admin.Endpoint, k))
	}
	w.sync(all...)
	return clients
}

func (w world) copyPart(want int, as cephtest.Gateway, source, target string) {
	w.Helper()
	w.expect(want, as, "PUT", w.startUpload(as, target)+"&partNumber=1", "", "X-Amz-Copy-Source: "+source)
}

// postForm uploads an object as a browser does, with a presigned POST.
func (w world) postForm(want int, as cephtest.Gateway, bucket string) {
	w.Helper()
	now := time.Now().UTC()
	scope := now.Format("20060102") + "/us-east-1/s3/aws4_request"
	fields := map[string]string{"key": "posted", "x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-credential": as.AccessKey + "/" + scope,
		"x-amz-date": now.Format("20060102T150405Z")}
	conditions := fmt.Sprintf(`{"bucket":%q}`, bucket)
	for name, value := range fields {
		conditions += fmt.Sprintf(`,{%q:%q}`, name, value)
	}
	policy := fmt.Appendf(nil, `{"expiration":%q,"conditions":[%s]}`, now.Add(time.Hour).Format(time.RFC3339), conditions)
	fields["policy"] = base64.StdEncoding.EncodeToString(policy)
	signature := []byte("AWS4" + as.SecretKey)
	for _, text := range append(strings.Split(scope, "/"), fields["policy"]) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	fields["x-amz-signature"] = hex.EncodeToString(signature)

	var body bytes.Buffer // Writes to it cannot fail.
	form := multipart.NewWriter(&body)
	for name, value := range fields {
		_ = form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", "posted")
	_, _ = file.Write([]byte("data"))
	_ = form.Close()
	browser := cephtest.Gateway{Endpoint: as.Endpoint}
	w.expect(want, browser, http.MethodPost, "/"+bucket, body.String(), "Content-Type: "+form.FormDataContentType())
}

// ST9: a key could not copy parts of another key's objects, and no key could presign a POST.
func everyFullKeyCopiesAndPosts(w world) {
	// Without each other's names, a bucket and a key are as release 48b4a5ad wrote them.
	b, other, stranger := w.bucket("", true), w.bucket("other", false), w.key("prj_ab", "stranger")
	first, second, path := w.key("prj_a", "1"), w.key("prj_a", "2"), "/"+b.Name
	w.expect(200, first, "PUT", path+"/o", "data")
	w.copyPart(403, second, path+"/o", path+"/copy")
	w.postForm(403, second, b.Name)

	w.connect([]objectstore.Bucket{b, other}, backendtest.Key("prj_a", w.Name()+"1"), backendtest.Key("prj_a", w.Name()+"2"))
	if err := w.remove(backendtest.Key("prj_a", w.Name()+"1").ID); err != nil {
		w.Fatal(err)
	}
	w.copyPart(200, second, path+"/o", path+"/copy")
	w.copyPart(200, second, path+"/o", "/"+other.Name+"/copy")
	w.postForm(204, second, b.Name)
	w.expect(200, second, "GET", path+"/posted", "")
	w.expect(200, second, "PUT", path+"/whole", "", "X-Amz-Copy-Source: "+path+"/o")
	response := w.expect(200, second, "POST", path+"?delete", "<Delete><Object><Key>whole</Key></Object></Delete>")
	if strings.Contains(response, "Error") {
		w.Errorf("a delete of several objects: %s", response)
	}
	w.expect(403, second, "DELETE", path+"?policy", "")
	w.postForm(403, first, b.Name)
	w.postForm(403, stranger, b.Name)

	theirs := backendtest.Bucket("prj_ab", w.Name()+"theirs")
	w.connect([]objectstore.Bucket{theirs}, backendtest.Key("prj_ab", w.Name()+"stranger"))
	w.copyPart(403, stranger, path+"/o", "/"+theirs.Name+"/copy")
}

func aScopedKeyStaysInItsScope(w world) {
	one, other := w.bucket("one", true), w.bucket("other", true)
	key := func(name string, isReadOnly bool, bucket string) objectstore.Key {
		k := backendtest.Key("prj_a", w.Name()+name)
		k.IsReadOnly, k.OnlyBucket = isReadOnly, bucket
		return k
	}
	keys := []objectstore.Key{key("full", false, ""), key("reader", true, ""), key("writer", false, one.ID), key("both", true, one.ID)}
	status := func(isAllowed bool, success int) int { return map[bool]int{true: success, false: 403}[isAllowed] }
	for _, isPublic := range []bool{true, false} {
		one.IsPublic = isPublic
		clients := w.connect([]objectstore.Bucket{one, other}, keys...)
		for _, b := range []objectstore.Bucket{one, other} {
			path := "/" + b.Name
			w.expect(200, clients[0], "PUT", path+"/o", "data", "X-Amz-Acl: public-read-write")
			w.expect(status(b.IsPublic, 200), cephtest.Gateway{Endpoint: w.admin.Endpoint}, "GET", path+"/o", "")
			for i, k := range keys {
				as, reads := clients[i], k.Covers(b.ID)
				writes := reads && !k.IsReadOnly
				for _, target := range []string{"", "?versions", "/o", "/o?tagging"} {
					w.expect(status(reads, 200), as, "GET", path+target, "")
				}
				w.expect(status(writes, 200), as, "PUT", path+"/new", "data")
				w.expect(status(writes, 200), as, "PUT", path+"/o?acl", "", "X-Amz-Acl: public-read-write")
				w.expect(status(writes, 200), as, "POST", path+"/new?uploads", "")
				w.expect(status(writes, 204), as, "DELETE", path+"/new", "")
				w.expect(status(writes, 204), as, "DELETE", path+"?lifecycle", "")
				w.postForm(status(writes, 204), as, b.Name)
				w.expect(403, as, "DELETE", path+"?policy", "")
			}
			w.copyPart(status(b.ID == one.ID, 200), clients[2], path+"/o", "/"+one.Name+"/copy")
			w.expect(status(b.ID == one.ID, 200), clients[2], "PUT", "/"+one.Name+"/copy", "", "X-Amz-Copy-Source: "+path+"/o")
		}
	}
	if err := w.remove(keys[3].ID); err != nil {
		w.Fatal(err)
	}
	w.expect(403, clientOf(w.admin.Endpoint, keys[3]), "GET", "/"+one.Name+"/o", "")
}
