package vm

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestNoExplanationOffersWhatAFreezeRefuses(t *testing.T) {
	// A VM with nothing to do offered verbs that a freeze refused, and did not name it; a job
	// under a freeze offered to delete the VM, and one verb's freeze was never named.
	atRest := at(hcp.LifecycleActive, hcp.PowerStopped)
	atRest.VM.Project = "prj_1"
	c := newCore()
	atWork := accept(t, c, atRest, hcp.Command{Verb: hcp.VerbStart})
	project := hcp.Freeze{Scope: hcp.FreezeProject, Target: "prj_1", By: "oscar", Reason: "unpaid"}
	verb := hcp.Freeze{Scope: hcp.FreezeVerb, Target: "vm.start"}
	abandon := hcp.AsOperator + "abandon the job"
	for name, want := range map[string]struct {
		st     State
		freeze hcp.Freeze
		may    []string
	}{
		"at rest":             {atRest, project, []string{project.Remedy()}},
		"at rest, one verb":   {atRest, verb, []string{verb.Remedy(), "delete the VM"}},
		"at rest, observing":  {atRest, hcp.Observe("frz_1", "restored", t0), []string{hcp.Freeze{Observe: true}.Remedy()}},
		"a job":               {atWork, project, []string{project.Remedy(), "cancel the job", abandon}},
		"a job and observing": {atWork, hcp.Observe("frz_1", "restored", t0), []string{hcp.Freeze{Observe: true}.Remedy(), abandon}},
	} {
		x := Explain(Sight{State: want.st, Now: t0, Outlook: provider.Outlook{IsGoverned: true}})
		x.Withhold(hcp.Freezes{want.freeze}, "cl_1", "prj_1")
		if !strings.Contains(x.Summary, want.freeze.Hold().Text) || !slices.Equal(x.MayDo, want.may) {
			t.Errorf("%s: %q, may do %q", name, x.Summary, x.MayDo)
		}
	}
}

// P18: a job that waited for somebody else's lock said only that it was waiting for the next poll.
func TestAnExplanationNamesAForeignLockToOperators(t *testing.T) {
	st := accept(t, newCore(), at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbDelete})
	x := Explain(Sight{State: st, Now: t0, Last: &provider.Call{Op: "get", LockedBy: "task vzdump of root@pam"}, Outlook: provider.Outlook{IsGoverned: true}})
	if x.HeldBy == nil || x.HeldBy.Kind != hcp.HoldLocked || x.HeldBy.Detail != "task vzdump of root@pam" {
		t.Fatalf("held by %+v", x.HeldBy)
	}
	if x.ForTenant(""); x.HeldBy.Detail != "" || strings.Contains(x.Summary, "vzdump") {
		t.Errorf("a tenant sees %+v and %q", x.HeldBy, x.Summary)
	}
}
