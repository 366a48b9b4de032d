package backuptarget

import (
	"encoding/pem"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// onFirstWrite calls a function once a disk is being read.
type onFirstWrite func()

func (f *onFirstWrite) Write(p []byte) (int, error) {
	if *f != nil {
		(*f)()
		*f = nil
	}
	return len(p), nil
}

func TestOnCeph(t *testing.T) {
	lab := cephtest.Start(t)
	admin := lab.Gateway(t)
	g := cephtest.Gateway{Endpoint: admin.Endpoint, AccessKey: "BACKUPS", SecretKey: "secret"}
	lab.Exec(t, "radosgw-admin", "user", "create", "--uid", "backups", "--display-name", "Backups", "--access-key", g.AccessKey, "--secret-key", g.SecretKey)
	s3 := func(method, target, body string) string {
		t.Helper()
		status, response := g.Do(method, target, body)
		if status/100 != 2 {
			t.Fatalf("%s %s: %d %s", method, target, status, response)
		}
		return response
	}
	s3(http.MethodPut, "/backups", "")
	upstream, err := url.Parse(g.Endpoint)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(upstream)
	proxy.Transport = &http.Transport{}
	front := httptest.NewTLSServer(proxy)
	defer front.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
	keys := map[string]hcp.Secret{"access_key": hcp.Secret(g.AccessKey), "secret_key": hcp.Secret(g.SecretKey)}
	at := func(endpoint string, more map[string]hcp.Secret) (backend.Backend, resticRepository) {
		c := backend.Config{Endpoint: endpoint, Credentials: maps.Clone(keys), Options: map[string]string{"region": "default"}}
		maps.Copy(c.Credentials, more)
		return open(t, S3Driver(), c)
	}
	direct := g.Endpoint + "/backups/site/hcp/"
	b, r := at(front.URL+"/backups/site/hcp", map[string]hcp.Secret{"ca": hcp.Secret(ca)})
	must(t, checkError(t, b))

	t.Log("An interrupted create is repeated.")
	s3(http.MethodPut, "/backups/site/hcp/p/keys/"+strings.Repeat("0", 64), "old")
	must(t, r.Create(t.Context()))
	content := random(2)
	kept, err := save(t, r, "kept", content)
	must(t, err)
	holds(t, r, kept, content)
	_, r = at(direct, nil)
	keepsALedger(t, r)

	storesChanges(t, r)

	t.Log("Wrong settings are not damage.")
	for endpoint, more := range map[string]map[string]hcp.Secret{direct: {"secret_key": "wrong"}, front.URL + "/backups": nil, g.Endpoint + "/absent": nil} {
		b, r := at(endpoint, more)
		for _, err := range []error{checkError(t, b), r.Create(t.Context()), r.Load(t.Context(), kept, io.Discard)} {
			fails(t, err, "backup_target_unavailable")
		}
	}
	other := r
	other.restic.Password = "other"
	fails(t, other.Load(t.Context(), kept, io.Discard), "backup_key_mismatch")

	t.Log("A bucket over its quota can be read and cleaned up.")
	large := random(30)
	old, err := save(t, r, "old", large)
	must(t, err)
	quota := func(size string) {
		if status, response := admin.Do(http.MethodPut, "/admin/bucket?quota&uid=backups&bucket=backups&enabled=true&max-objects=-1&max-size-kb="+size, ""); status != http.StatusOK {
			t.Fatal(status, response)
		}
	}
	quota("51200")
	_, err = save(t, r, "refused", content)
	fails(t, err, "backup_target_full")
	holds(t, r, old, large)
	must(t, r.Forget(t.Context(), "old"))
	fails(t, r.Load(t.Context(), old, io.Discard), ReasonDamaged)
	_, err = save(t, r, "next", content)
	must(t, err)
	quota("1048576")

	t.Log("An outage is not damage, before or during a read.")
	revive := lab.Kill(t, cephtest.RGW)
	fails(t, r.Load(t.Context(), kept, io.Discard), "backup_target_unavailable")
	fails(t, checkError(t, b), "backup_target_unavailable")
	revive()
	interrupt := onFirstWrite(func() { lab.Kill(t, cephtest.RGW)() })
	must(t, r.Load(t.Context(), kept, &interrupt))

	t.Log("A missing object is damage, and its backup can be deleted.")
	packs := func() [][]string {
		return regexp.MustCompile(`<Key>([^<]+)</Key>.*?<Size>(\d+)<`).FindAllStringSubmatch(s3(http.MethodGet, "/backups?prefix=site%2Fhcp%2Fp%2Fdata", ""), -1)
	}
	for _, pack := range packs() {
		if len(pack[2]) >= 7 {
			s3(http.MethodDelete, "/backups/"+pack[1], "")
		}
	}
	fails(t, r.Load(t.Context(), kept, io.Discard), ReasonDamaged)
	if err := r.Forget(t.Context(), "kept"); !isUnpruned(err) {
		must(t, err)
	}
	if must(t, r.Forget(t.Context(), "next")); len(packs()) > 0 {
		t.Errorf("the bucket still has %v", packs())
	}
}
