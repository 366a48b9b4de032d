package api_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// needsCloud reports whether a route needs several installations, which tests/regions has.
func needsCloud(r api.Route) bool {
	return r.ID == "regions.get" || strings.HasPrefix(r.ID, "ops.regions.") && r.Mutates()
}

// A region can issue a token for anybody, so the right to add one must not be a way to more rights.
func TestAnInfrastructureAdminAloneCannotAddARegion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enableFormats(hcp.FormatRegions)
	w.bind("ingrid", auth.InfraAdmin, "", "")
	const body = `{"name":"eu","endpoint":"https://cloud.example.org/eu"}`
	w.refused(w.do("POST", "/v1/ops/region/init", w.issue("ingrid", hcp.ScopeOps), body), "ops.regions.init", "ingrid", "escalation")
}
