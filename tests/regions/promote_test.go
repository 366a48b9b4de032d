package regions

import (
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

func TestAHandOverLosesNothing(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us", "ap")
	eu, us, ap := cloud["eu"], cloud["us"], cloud["ap"]
	eu.admin.does("org create before")
	us.admin.does("region promote")
	eu.admin.fails("org create late", us.Endpoint)
	us.admin.does("org create after")
	for _, s := range cloud {
		s.admin.until("org list", "after")
		has(t, s.admin.does("org list"), "before")
		lacks(t, s.admin.does("region discarded -o json"), "org")
	}
	harness.AwaitRegions(t, eu.Region, us.Region, ap.Region)
}

func TestAFormerHomeOverwritesNothing(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us", "ap")
	eu, us, ap := cloud["eu"], cloud["us"], cloud["ap"]
	us.cut()
	eu.admin.does("org create known")
	ap.admin.until("org list", "known")
	eu.cut()
	us.mend()
	ap.admin.fails("region promote", "--force")
	us.admin.fails("region promote --force", `region "ap" has changes`)
	ap.admin.does("region promote --force")
	ap.admin.does("project create shop --org known")

	// The former home goes on alone, and gives a name that is now taken to a project with a VM.
	eu.admin.does("org create stale")
	eu.admin.does("project create shop --org dev")
	eu.admin.does("role-binding create dev@local project-owner --in-project shop")
	eu.tenant.does("vm create precious " + newVM + "shop")
	eu.admin.does("user update other@local --disabled --reason left")

	eu.mend()
	harness.AwaitRegions(t, eu.Region, us.Region, ap.Region)
	eu.admin.fails("org create late", ap.Endpoint)
	for _, s := range cloud {
		s.admin.until("project list", "shop-")
		lacks(t, s.admin.does("org list"), "stale")
	}
	has(t, eu.admin.does("vm list"), "precious")
	eu.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")
	eu.admin.until("system status", "a promotion has undone")
	has(t, eu.admin.does("region discarded --clear"), "org stale", "other@local")
	lacks(t, eu.admin.does("region discarded"), "stale")
}

func TestARestoredHomeTakesNoRegionBack(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	restore := eu.backUp()
	eu.admin.does("user update other@local --disabled --reason left")
	us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")

	restore()
	eu.admin.until("system status", "has lost changes")
	eu.admin.does("system resume --reason checked --yes")
	eu.admin.fails("org create acme", "region promote in region us")
	us.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")

	us.admin.does("region promote")
	harness.AwaitRegions(t, eu.Region, us.Region)
	eu.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
}

func TestARestoredRegionCatchesUp(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	restore := us.backUp()
	eu.admin.does("user update other@local --disabled --reason left")
	us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
	restore()
	us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
	harness.AwaitRegions(t, eu.Region, us.Region)
	eu.admin.fails("project delete other --yes", "observe mode")
}

func TestAHomeThatWasRestoredFromBeforeItsPromotionGivesWay(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	restore := us.backUp()
	us.admin.does("region promote")
	us.admin.does("org create acme")
	eu.admin.until("org list", "acme")
	restore()
	us.admin.until("system status", "has lost changes")
	eu.admin.does("region promote")
	us.admin.until("org list", "acme")
}

func TestAPromotionListsWhatARestoredHomeDidAlone(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us", "ap")
	eu, us, ap := cloud["eu"], cloud["us"], cloud["ap"]
	restore := eu.backUp()
	for _, name := range []string{"a", "b", "c"} {
		eu.admin.does("org create org-" + name)
	}
	us.admin.until("org list", "org-c")
	eu.cut()
	restore()
	eu.admin.does("system resume --reason checked --yes")
	eu.admin.does("user update other@local --disabled --reason left")
	eu.admin.does("region delete ap --yes")
	us.admin.does("region promote --force")

	eu.mend()
	harness.AwaitRegions(t, eu.Region, us.Region, ap.Region)
	has(t, eu.admin.does("region discarded"), "other@local", "deleted region ap")
	eu.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")
}

// The other regions would load the revoked access from it, and withhold nothing.
func TestAHomeThatWithholdsAccessIsNotPromoted(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	restore := eu.backUpAnd(eu.LoseJournal)
	eu.admin.does("user update other@local --disabled --reason left")
	us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
	restore()
	eu.admin.until("system status", "has lost changes")
	eu.admin.does("system resume --reason checked --yes")
	eu.admin.fails("region promote --discard-newer", "withholds roles or access keys")
}
