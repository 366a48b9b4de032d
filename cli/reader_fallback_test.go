package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Earlier servers have no route for one role, and respond with 404 or 405, depending on their other routes.
func TestGetSearchesTheListOfAnEarlierServer(t *testing.T) {
	t.Parallel()
	for _, refusal := range []*hcp.Error{
		hcp.Errorf(hcp.CodeNotFound, "no_route", "no such path"),
		hcp.Errorf(hcp.CodeMethodNotAllowed, "method_not_allowed", "this path does not support the request method"),
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/ops/roles" {
				refuse(w, refusal, r.URL.Path)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(v1.Page[v1.Role]{Items: []v1.Role{{Name: "other"}, {Name: "starter"}}})
		}))
		t.Cleanup(server.Close)
		newRun(t).against(server.URL).hcpctl("role", "get", "starter", "-o", "name").expect(t, 0, "starter", "")
	}
}
