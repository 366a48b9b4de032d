package chaos

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// Two projects create, change and delete buckets and keys while hcpd is killed at least 100 times.
func TestKillsLeaveNoBucketOrUser(t *testing.T) {
	lab := cephtest.Start(t)
	admin := lab.Gateway(t)
	if status, text := admin.Do(http.MethodPut, "/admin/user?uid=foreign&display-name=foreign&access-key=FOREIGN&secret-key=foreign", ""); status != 200 {
		t.Fatal(text)
	}
	if status, text := (cephtest.Gateway{Endpoint: admin.Endpoint, AccessKey: "FOREIGN", SecretKey: "foreign"}).Do(http.MethodPut, "/foreign", ""); status != 200 {
		t.Fatal(text)
	}
	c := &cloud{t: t, World: harness.Start(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__DRIFT_INTERVAL": "24h"}})}
	c.UseGateway(admin)
	expect := func(what string, want int) {
		t.Helper()
		var names []string
		if _, text := admin.Do(http.MethodGet, "/admin/metadata/"+what, ""); json.Unmarshal([]byte(text), &names) != nil || len(names) != want {
			t.Fatalf("the gateway has the %ss %s, want %d", what, text, want)
		}
	}
	const otherUsers = 3 // the admin, the foreign user and the owner of HCP's buckets

	random, stacks := rand.New(rand.NewPCG(seed(t), 1)), []stack{{client: c.P}, {client: c.Q}}
	kills := 0
	underKills := func(requests ...request) {
		kills += len(c.underKills(random, stacks, func(stack) []request { return requests }))
	}
	var accepted struct{ Resource v1.StorageKey }
	if err := c.P.Post("/storage-keys", "writer", body{"name": "writer"}).Into(&accepted); err != nil {
		t.Fatal(err)
	}
	writer := cephtest.Gateway{Endpoint: admin.Endpoint, AccessKey: accepted.Resource.AccessKeyID, SecretKey: accepted.Resource.SecretAccessKey}
	for kills < 100 {
		underKills(post("/buckets", body{"name": "full", "versioning": true}), post("/storage-keys", body{"name": "key"}),
			post("/buckets", body{"name": "empty"}), patch("/buckets/full", body{"access": "public-read", "quota_gib": 20}))
		expect("bucket", 1+2*len(stacks))
		expect("user", otherUsers+1+len(stacks))
		var full v1.Bucket
		if err := c.P.Get("/buckets/full").Into(&full); err != nil {
			t.Fatal(err)
		}
		writer.Do(http.MethodPut, "/"+full.BucketName+"/o", "data")
		if _, text := (cephtest.Gateway{Endpoint: admin.Endpoint}).Do(http.MethodGet, "/"+full.BucketName+"/o", ""); text != "data" {
			t.Fatalf("an anonymous read: %s", text)
		}
		if _, text := admin.Do(http.MethodGet, "/admin/bucket?bucket="+full.BucketName, ""); !regexp.MustCompile(`"enabled":true.*"max_size":21474836480`).MatchString(text) {
			t.Fatalf("the quota is not 20 GiB: %s", text)
		}
		underKills(request{http.MethodDelete, "/buckets/full?force=true", nil}, request{http.MethodDelete, "/storage-keys/key", nil},
			request{http.MethodDelete, "/buckets/empty", nil})
		expect("bucket", 1)
		expect("user", otherUsers+1)
	}
	if left := lab.Exec(t, "radosgw-admin", "bucket", "list"); !strings.Contains(left, `"foreign"`) {
		t.Errorf("the foreign bucket is gone: %s", left)
	}
	t.Logf("%d kills", kills)
}
