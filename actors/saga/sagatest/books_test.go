package sagatest_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Counters of a quota drifted with every crash, until somebody set them by hand: a
// thousand VMs live and die here, while processes, calls and commits do, too.
func TestTheBooksHoldOverAThousandLives(t *testing.T) {
	const atOnce, seed = 10, 20261217
	lives := 1000
	if testing.Short() {
		lives = 50
	}
	random := rand.New(rand.NewPCG(seed, 1))
	chance := func(percent int) bool { return random.IntN(100) < percent }
	g := ground(t)
	deaths, refused, org := 0, 0, hcp.OrgID("")
	for range lives / atOnce {
		w := sagatest.New(t, g, steps.Definitions())
		must(t, g.Store.Commit(t.Context(), persistence.Commit{Limits: []persistence.LimitChange{{
			Subject: hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(w.Project)}, Resource: hcp.ResourceRunningVMs, Limit: hcp.LimitOf(atOnce / 2)}}}))
		w.OnCall = func(c sagatest.Call) sagatest.Strike {
			if !c.Mutates || !chance(8) {
				return sagatest.Pass
			}
			return []sagatest.Strike{sagatest.DieBefore, sagatest.DieAfter, sagatest.NotSent, sagatest.ReplyLost, sagatest.SentInVain, sagatest.Refused}[random.IntN(6)]
		}
		w.OnCommit = func(int) sagatest.CommitStrike {
			if !chance(4) {
				return sagatest.CommitPass
			}
			return []sagatest.CommitStrike{sagatest.CommitDieBefore, sagatest.CommitDieAfter, sagatest.CommitUnknown, sagatest.CommitUnknownNot}[random.IntN(4)]
		}
		ask := func(c hcp.Command) {
			if _, err := w.Command(c); hcp.IsCode(err, hcp.CodeQuotaExceeded) {
				refused++
			}
			for range random.IntN(4) {
				w.Step()
			}
		}
		for i := range atOnce {
			v := w.NewVM("vm-" + strconv.Itoa(i))
			org = v.Org
			ask(sagatest.CreateOf(v, chance(60)))
		}
		for range 2 * atOnce {
			id := w.VMs()[random.IntN(atOnce)]
			ask(hcp.Command{Verb: []hcp.Verb{hcp.VerbStart, hcp.VerbStop, hcp.VerbReboot, hcp.VerbRefresh}[random.IntN(4)], VM: id, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
			if chance(5) {
				w.Restart()
			}
		}
		w.Rest()
		if wrong := w.CheckAlways(); len(wrong) > 0 {
			t.Fatalf("while they live: %s\n%s", strings.Join(wrong, "; "), w.Trace())
		}
		w.OnCall, w.OnCommit = nil, nil
		for _, id := range w.VMs() {
			if st, ok := w.VM(id); ok && st.VM.Lifecycle != hcp.LifecycleDeleted {
				ask(hcp.Command{Verb: hcp.VerbDelete, VM: id})
			}
		}
		w.Rest()
		if wrong := w.Check(); len(wrong) > 0 {
			t.Fatalf("when they are gone: %s\n%s", strings.Join(wrong, "; "), w.Trace())
		}
		deaths += w.Restarts()
		w.Close()
	}
	for what, verify := range map[string]func() ([]persistence.QuotaDrift, error){
		"quota":    func() ([]persistence.QuotaDrift, error) { return g.Store.VerifyQuota(context.Background(), "") },
		"capacity": func() ([]persistence.QuotaDrift, error) { return g.Store.VerifyCapacity(context.Background()) },
	} {
		if drift, err := verify(); err != nil || len(drift) > 0 {
			t.Errorf("%s drifts: %+v, %v", what, drift, err)
		}
	}
	use, err := g.Store.Quota(t.Context(), []hcp.QuotaSubject{{Scope: hcp.QuotaOrg, ID: string(org)}})
	must(t, err)
	for _, l := range use[0].Lines {
		if l.Used != 0 {
			t.Errorf("nobody lives, and %d %s are used", l.Used, l.Resource)
		}
	}
	t.Logf("%d lives, %d processes died, %d starts were refused by the quota", lives, deaths, refused)
	if deaths < lives/10 || refused < lives/10 {
		t.Error("too little happened: the test shows nothing")
	}
}
