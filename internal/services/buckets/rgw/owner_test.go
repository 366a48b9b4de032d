package rgw_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
)

// Ceph 20 responds to a list of an unknown user's buckets with status 200 and no body.
func TestAnEmptyBodyMeansNoBucketsOnlyWithoutAnOwner(t *testing.T) {
	for status, owner := range map[int]string{404: `{"Code":"NoSuchUser"}`, 200: `{"user_id":"owner"}`, 503: ""} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/admin/user":
				w.WriteHeader(status)
				_, _ = io.WriteString(w, owner)
			case "/admin/metadata/user":
				_, _ = io.WriteString(w, "[]")
			}
		}))
		defer server.Close()
		g := open(t, config(cephtest.Gateway{Endpoint: server.URL, AccessKey: "a", SecretKey: "b"}))
		_, driftErr := g.Drifted(t.Context(), nil)
		_, removeErr := g.Sync(t.Context(), backendtest.Bucket("prj_a", "b").ID, backendtest.Want(nil))
		if isAbsent := status == 404; (driftErr == nil) != isAbsent || (removeErr == nil) != isAbsent {
			t.Errorf("with status %d for the owner, Drifted returned %v and Sync %v", status, driftErr, removeErr)
		}
	}
}

func checkWarnsOfLimitsOnTheOwner(w world) {
	c := config(w.admin)
	c.Installation = "limited"
	w.Gateway = open(w.T, c)
	admin := func(line string) string { return w.lab.Exec(w, strings.Fields("radosgw-admin "+line)...) }
	check := func(want int) []string {
		w.Helper()
		_, warnings, err := w.Check(w.Context())
		if err != nil || len(warnings) != want {
			w.Fatalf("Check = %q, %v; want %d warnings", warnings, err, want)
		}
		return warnings
	}
	b := w.bucket("", false)
	check(0)
	owner := regexp.MustCompile(`"owner": "(.*)"`).FindStringSubmatch(admin("bucket stats --bucket " + b.Name))[1]
	for _, limit := range []string{"quota set --quota-scope user --max-objects 0", "quota enable --quota-scope user", "user modify --max-buckets 1", "user suspend"} {
		admin(limit + " --uid " + owner)
	}
	for _, warning := range check(3) {
		_, remedy, _ := strings.Cut(warning, "run radosgw-admin ")
		admin(remedy)
	}
	check(0)
	w.expect(200, w.key("prj_a", ""), "PUT", "/"+b.Name+"/o", "x")
}
