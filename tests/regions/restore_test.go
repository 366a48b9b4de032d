package regions

import (
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// A restored follower went on withholding the keys and roles that the home had confirmed.
func TestARestoredFollowerWithholdsNothingThatTheHomeGrants(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	key := eu.admin.account("app", "--scope tenant")
	eu.admin.does("role-binding create sa:app project-viewer --in-project demo")
	token := eu.signIn(key)
	us.as(token).until("whoami", "project-viewer")
	restore := us.backUpAnd(us.LoseJournal)
	eu.admin.does("user update other@local --disabled --reason left")

	for _, resumesFirst := range []bool{true, false} {
		us.cut()
		restore()
		us.as(token).fails("vm list -p demo", "withheld")
		if resumesFirst {
			us.admin.does("system resume --reason checked --yes")
			has(t, us.admin.does("system withheld"), "sa:app")
		}
		us.mend()
		us.as(token).until("whoami", "project-viewer")
		us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
		if !resumesFirst {
			us.admin.does("system resume --reason checked --yes")
		}
		us.as(us.signIn(key)).does("vm list -p demo")
		lacks(t, us.admin.does("system withheld"), "sa:app")
	}
}

// The other regions may never have received a revocation that the home replays.
func TestARestoredHomeSharesWhatItReplays(t *testing.T) {
	t.Parallel()
	cloud := startCloud(t, "eu", "us")
	eu, us := cloud["eu"], cloud["us"]
	restore := eu.backUp()
	eu.cut()
	us.cut()
	eu.admin.does("user update other@local --disabled --reason left")
	restore()
	eu.as(eu.Ready.OtherToken).fails("vm list -p other", "disabled")
	eu.admin.does("system resume --reason checked --yes")
	eu.mend()
	us.mend()
	us.as(eu.Ready.OtherToken).until("vm list -p other", "disabled")
	harness.AwaitRegions(t, eu.Region, us.Region)
}
