package regions

import (
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Without its synchronous standby, PostgreSQL serves reads and never finishes a commit.
func TestARegionThatCannotCommitIsNotHealthy(t *testing.T) {
	t.Parallel()
	cuts := &sync.Map{}
	eu, us := startSite(t, "eu", cuts, harness.PlaneOptions{Nodes: 2}), startSite(t, "us", cuts, harness.PlaneOptions{})
	harness.FormCloud(t, eu.Region, us.Region)
	requireStandby := func(name string) {
		ok(t, eu.Postgres.Do(t.Context(), "postgres", "alter system set synchronous_standby_names = '"+name+"'", "select pg_reload_conf()"))
	}
	requireStandby("lost")
	us.admin.until("system status", "region eu is degraded")
	requireStandby("")
	harness.AwaitRegions(t, eu.Region, us.Region)
}
