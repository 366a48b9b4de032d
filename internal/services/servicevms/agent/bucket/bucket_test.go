package bucket

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lotuscloud/hcp/internal/clock"
)

func TestAListingIsWholeOrFails(t *testing.T) {
	page := func(content string) string {
		return `<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` + content + "</ListBucketResult>"
	}
	const more = "<IsTruncated>true</IsTruncated>"
	first, last := page(more+"<Contents><Key>a</Key></Contents>"), page("<Contents><Key>c</Key></Contents>")
	for name, c := range map[string]struct {
		byMarker map[string]string
		want     int // objects, or 0 for an error
	}{
		"two pages":      {map[string]string{"": first, "a": last}, 2},
		"an empty page":  {map[string]string{"": first, "a": page(more + "<NextMarker>b</NextMarker>"), "b": last}, 2},
		"no progress":    {map[string]string{"": first, "a": page(more + "<NextMarker>a</NextMarker>")}, 0},
		"a proxy's page": {map[string]string{"": "<html><body>Maintenance</body></html>"}, 0},
		"a page cut off": {map[string]string{"": first, "a": last[:len(last)-5]}, 0},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, c.byMarker[r.FormValue("marker")])
		}))
		objects, err := Bucket{Name: "b", Endpoint: server.URL, Client: server.Client(), Clock: clock.Real()}.List(t.Context(), "")
		server.Close()
		if len(objects) != c.want || (err == nil) != (c.want > 0) {
			t.Errorf("%s: got %v and %v, want %d objects", name, objects, err, c.want)
		}
	}
}
