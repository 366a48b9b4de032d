package regions

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// joinLine returns the command with which a site joins under a name.
func joinLine(t *testing.T, home, s *site, name string) string {
	file := filepath.Join(t.TempDir(), "token")
	ok(t, os.WriteFile(file, []byte(home.admin.does("region invite "+name)), 0o600))
	return "region join --join-token-file " + file + " --endpoint " + s.Endpoint + " --peer-url " + s.PeerURL
}

const renames = " --rename org/dev=dev-us --rename project/demo=demo-us --rename project/other=other-us"

func TestJoiningOverwritesNothingAndLeavingKeepsAll(t *testing.T) {
	t.Parallel()
	cuts := &sync.Map{}
	eu, us := startSite(t, "eu", cuts, harness.PlaneOptions{}), startSite(t, "us", cuts, harness.PlaneOptions{})
	us.tenant.does("vm create old " + newVM + "demo")
	eu.admin.fails("region invite us", "not a region of a cloud")
	eu.tenant.fails("vm list -p demo --all-regions", "has joined none")
	eu.admin.does("region init eu --endpoint " + eu.Endpoint + " --peer-url " + eu.PeerURL)
	eu.admin.until("system status", "hcpctl zone update")

	join := joinLine(t, eu, us, "us")
	us.admin.fails(join+" --dry-run", "--rename project/demo=NEW-NAME", "--rename project/other=NEW-NAME", "--rename org/dev=NEW-NAME")
	us.admin.fails(join, "conflict")
	us.admin.fails(join+renames+" --endpoint "+eu.Endpoint, "already has the endpoint")
	us.admin.does(`policy create keep --action vm.delete --deny project=="demo"`)
	us.admin.fails(join+renames, "policy keep has its name")
	us.admin.does("policy delete keep --yes")
	has(t, us.admin.does(join+renames+" --dry-run"), "project demo-us")
	lacks(t, eu.admin.does("project list")+us.admin.does("project list"), "demo-us")

	us.admin.does(join + renames)
	harness.AwaitRegions(t, eu.Region, us.Region)
	eu.admin.until("project list", "demo-us") // A node caches its catalogue for two seconds.
	eu.admin.until("project list", "other-us")
	has(t, us.tenant.does("vm list -p demo-us"), "old")
	lacks(t, us.tenant.does("vm list -p demo"), "old")

	ap := startSite(t, "ap", cuts, harness.PlaneOptions{})
	ap.admin.fails(join+renames, "has already been used")

	us.admin.fails("region leave --yes", "hcpctl region delete us")
	us.admin.does("user update other@local --disabled --local --reason left")
	eu.admin.does("service-account create gone")
	us.admin.until("service-account list", "gone")
	eu.cut()
	us.admin.fails("region leave --yes", "cannot confirm", "--force")
	eu.mend()
	eu.admin.does("region delete us --yes")
	eu.admin.does("service-account delete gone --yes")
	us.admin.until("system status", "does not know this region")
	eu.as(us.Ready.Token).until("vm list -p demo", "UNAUTHORIZED")
	us.admin.does("region leave --yes")
	us.admin.does("org create alone")
	has(t, us.tenant.does("vm list -p demo-us"), "old")
	us.as(us.Ready.OtherToken).fails("vm list -p other-us", "disabled")
	us.admin.fails(joinLine(t, eu, us, "us")+" --dry-run", "sa:gone", "--rejoin")
}

func TestRegionsFindEachOtherAtNewAddresses(t *testing.T) {
	t.Parallel()
	eu := startCloud(t, "eu")["eu"]
	us := startSite(t, "us", eu.cuts, harness.PlaneOptions{})
	_, warnings, err := us.admin.try(strings.Fields(joinLine(t, eu, us, "us") + renames + " --peer-url " + us.PeerURL + "/wrong")...)
	ok(t, err)
	has(t, warnings, "hcpctl region update")

	// The proxies are gone for good, and each region is reached directly.
	eu.cut()
	eu.admin.does("region update us --peer-url " + us.Endpoint)
	eu.admin.does("region update eu --peer-url " + eu.Endpoint)
	eu.admin.does("org create acme")
	us.admin.until("org list", "acme")
}

func TestAJoinHandsOutNothingThatIsWithheld(t *testing.T) {
	t.Parallel()
	eu := startCloud(t, "eu")["eu"]
	us := startSite(t, "us", eu.cuts, harness.PlaneOptions{})
	us.admin.does("system self-service enable")
	us.tenant.until("member add other@local project-owner -p demo", "project-owner")
	us.backUpAnd(us.LoseJournal)()
	us.admin.does("system resume --reason checked --yes")
	us.admin.fails(joinLine(t, eu, us, "us")+renames, "hcpctl system withheld")
}

func TestAHomeThatHasForgottenARegionSaysSo(t *testing.T) {
	t.Parallel()
	eu := startCloud(t, "eu")["eu"]
	restore := eu.backUp()
	us := startSite(t, "us", eu.cuts, harness.PlaneOptions{})
	us.admin.does(joinLine(t, eu, us, "us") + renames)
	restore()
	eu.admin.does("system resume --reason checked --yes")
	eu.admin.until("system status", "calls as region us")
	us.admin.until("system status", "does not know this region")
	us.admin.fails("region promote", "would never follow")
	us.admin.does("region leave --yes")
	us.admin.does(joinLine(t, eu, us, "us") + " --rejoin")
	eu.admin.until("project list", "demo-us")
}

// The second release is the last one without regions.
func TestAnEarlierReleaseCannotJoin(t *testing.T) {
	t.Parallel()
	eu := startCloud(t, "eu")["eu"]
	old := startSite(t, "us", eu.cuts, harness.PlaneOptions{SecondRelease: true})
	old.admin.fails(joinLine(t, eu, old, "us")+renames, "upgrade")
	lacks(t, eu.admin.does("region list -o name"), "us")

	mixed := startSite(t, "us", eu.cuts, harness.PlaneOptions{SecondRelease: true, Nodes: 2})
	first := mixed.Nodes[0]
	ok(t, first.Terminate(patience))
	first.Upgrade()
	ok(t, first.Start())
	mixed.admin.until(joinLine(t, eu, mixed, "us")+renames, "cannot become a region")
	lacks(t, eu.admin.does("region list -o name"), "us")
}
