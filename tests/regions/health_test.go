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

// The recycle bin seemed to be enabled everywhere, although a delete in a region that was cut off stayed permanent.
func TestAChangeOfTheRecycleBinNamesTheRegionsThatLackIt(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu := cloud["eu"]
	eu.admin.does("org create shops")
	eu.admin.does("project create shop --org shops")
	cloud["us"].cut()
	eu.admin.until("system status", "region us is unreachable")
	_, stderr, err := eu.admin.try("project", "update", "shop", "--bin-hours", "72")
	ok(t, err)
	has(t, stderr, "region us is not healthy")
	cloud["us"].mend()
}
