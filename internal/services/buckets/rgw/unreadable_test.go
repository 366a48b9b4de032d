package rgw_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// NW8: a bucket that cannot be read counts as drifted, and the others are still compared.
func anUnreadableBucketHidesNoOther(w world) {
	broken, changed, same := w.bucket("broken", false), w.bucket("changed", false), w.bucket("same", false)
	target, err := url.Parse(w.admin.Endpoint)
	if err != nil {
		w.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.RequestURI, broken.Name) {
			out.WriteHeader(http.StatusInternalServerError)
			return
		}
		forward.ServeHTTP(out, r)
	}))
	defer proxy.Close()
	c := config(w.admin)
	c.Endpoint, changed.Versioning = proxy.URL, true
	ids, err := open(w.T, c).Drifted(w.Context(), []backend.Object{broken, changed, same})
	if err != nil || !slices.Contains(ids, broken.ID) || !slices.Contains(ids, changed.ID) || slices.Contains(ids, same.ID) {
		w.Errorf("Drifted = %v, %v; want %s and %s, but not %s", ids, err, broken.ID, changed.ID, same.ID)
	}
}
