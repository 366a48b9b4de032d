package regions

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

const patience = 2 * time.Minute

func TestIdentitiesAreSharedAndAdminsAreNot(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	us.as(eu.Ready.Token).does("vm create web " + newVM + "demo")
	eu.as(us.Ready.Token).does("vm list -p demo")
	us.as(eu.Ready.OpsToken).fails("project list", "only in the region that issued it")
	us.admin.fails("org create acme", eu.Endpoint)

	// A change that is sent to another region is in effect there when it returns.
	olivia := us.as(us.signIn(eu.operator()))
	olivia.until("project list", "demo")
	olivia.does("org create acme")
	olivia.does("project create shop --org acme")
	has(t, olivia.does("project list"), "shop")
	has(t, eu.admin.does("project list"), "shop")
	olivia.does("org create tried --dry-run")
	lacks(t, eu.admin.does("org list"), "tried")
	olivia.fails("org create acme", "acme")

	us.as(eu.Ready.OtherToken).does("logout")
	eu.as(eu.Ready.OtherToken).until("vm list -p other", "UNAUTHORIZED")
}

func TestOnlyChangesOfIdentitiesNeedTheHomeRegion(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	key := eu.operator()
	us.as(us.signIn(key)).until("project list", "demo")

	eu.cut()
	olivia := us.as(us.signIn(key))
	olivia.fails("org create acme", `the home region "eu" does not answer`, "--local")
	us.tenant.does("vm create web " + newVM + "demo")
	us.admin.until("system status", "region eu is unreachable")
	olivia.does("user update other@local --disabled --local --reason left")
	us.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")
	us.tenant.does("logout")
	us.tenant.fails("vm list -p demo", "UNAUTHORIZED")
	eu.admin.does("user update sa:olivia --disabled --reason leaked")

	eu.mend()
	olivia.until("project list", "disabled")
	eu.as(us.Ready.Token).until("vm list -p demo", "UNAUTHORIZED")
	harness.AwaitRegions(t, eu.Region, us.Region)
	us.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")
	eu.as(eu.Ready.OtherToken).does("vm list -p other")
}

func TestEveryRegionConfirmsThatAProjectIsEmpty(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	us.tenant.does("vm create web " + newVM + "demo")
	eu.admin.fails("project delete demo --yes", `in region "us"`)
	us.tenant.does("vm create db " + newVM + "demo")

	us.cut()
	eu.admin.fails("project delete other --yes", `region "us" cannot confirm`)
	us.mend()
	eu.admin.does("project delete other --yes")
	us.admin.until("project get other", "NOT_FOUND")
}

func TestADeletionAndACreateInAnotherRegionNeverBothSucceed(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	for _, name := range []string{"a", "b", "c", "d"} {
		eu.admin.does("project create race-" + name + " --org dev")
		eu.admin.does("role-binding create dev@local project-owner --in-project race-" + name)
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		project := "race-" + name
		us.tenant.until("quota show -p "+project, "vcpus")
		deleted := make(chan error, 1)
		go func() {
			_, _, err := eu.admin.try("project", "delete", project, "--yes")
			deleted <- err
		}()
		_, _, created := us.tenant.try(strings.Fields("vm create web " + newVM + project)...)
		if <-deleted == nil && created == nil {
			t.Fatalf("project %s was deleted with a VM in it", project)
		}
	}
}

func TestOneCloudForItsUsers(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	eu.tenant.does("vm create web " + newVM + "demo")
	eu.tenant.does("vm create web --in-region us " + newVM + "demo")
	eu.tenant.fails("vm list -p demo --in-region mars", "the regions are eu, us")
	lacks(t, eu.tenant.does("region list -o json"), us.PeerURL)
	has(t, eu.tenant.does("region get us --jq .endpoint"), us.Endpoint)
	eu.tenant.fails("context add us --in-region us", "endpoint as --server")

	lrns := strings.Fields(eu.tenant.does("vm list -p demo --all-regions -o name"))
	if len(lrns) != 2 || !strings.Contains(lrns[0], ":eu:") || !strings.Contains(lrns[1], ":us:") {
		t.Fatalf("the VMs of all regions are %v", lrns)
	}
	has(t, eu.tenant.does("vm list -p demo --all-regions"), "REGION", "\neu ", "\nus ")
	has(t, eu.tenant.does("vm list -p demo --all-regions -o jsonl"), `{"in_region":"us","id":"vm_`)
	has(t, eu.tenant.does("usage -p demo --all-regions -o json"), `"in_region": "eu"`, `"in_region": "us"`, `"final": false`)
	has(t, eu.tenant.does("usage -p demo --all-regions -o csv"), "region,from,to")

	eu.tenant.does("vm stop " + lrns[1])
	has(t, us.tenant.does("vm get web -p demo"), "stopped")
	eu.tenant.fails("vm get -p demo web "+lrns[1], `belongs to region "us"`, us.Endpoint)
	has(t, eu.tenant.does("vm get web -p demo"), "running")

	eu.admin.does("system self-service enable")
	us.tenant.until("member add corp:bob project-operator --resource vm/web -p demo", "project-operator")
	has(t, eu.tenant.does("member list -p demo -o csv"), lrns[1])

	ok(t, us.Nodes[0].Freeze())
	eu.tenant.fails("vm list -p demo --all-regions", "\neu ", "it lacks these regions: us")
	ok(t, us.Nodes[0].Thaw())
}
