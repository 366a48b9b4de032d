package sagatest_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestEveryStepSurvivesEverything(t *testing.T) {
	wantEveryStepProved(t, sagatest.Prove(t, steps.Definitions(), ground))
}

// This is the part of TestEveryStepSurvivesEverything that make test runs.
func TestEveryStepSurvivesALostResult(t *testing.T) {
	if testing.Short() {
		t.Skip("the short form of TestEveryStepSurvivesEverything covers it")
	}
	wantEveryStepProved(t, sagatest.ProveLostResults(t, steps.Definitions(), ground))
}

func wantEveryStepProved(t *testing.T, seen *sagatest.Seen) {
	t.Helper()
	t.Logf("%d runs", seen.Runs)
	if testing.Short() {
		return // the undos are not in it
	}
	for _, m := range seen.Missing(steps.Definitions()) {
		t.Error(m)
	}
}

func TestAStepThatIsNotProvedIsNamed(t *testing.T) {
	// A step is added, or a kind of job, and nobody wrote a way to it.
	kinds := steps.Definitions()
	d := kinds[hcp.JobRefresh]
	d.Steps = append(d.Steps, saga.Step{Name: "new", Do: d.Steps[0].Do, Undo: d.Steps[0].Do})
	only := map[hcp.JobKind]saga.Definition{hcp.JobRefresh: d}
	missing := (&sagatest.Seen{Ran: map[sagatest.Position]int{{Kind: hcp.JobRefresh, Step: "new"}: 1}}).Missing(only)
	for _, want := range []string{"refresh new: no run twice", "refresh new: no a death in it", "refresh undo:new: no run", "refresh read: no run"} {
		if !slices.Contains(missing, want) {
			t.Errorf("%q is not among %q", want, missing)
		}
	}
	if slices.Contains(missing, "refresh new: no run") {
		t.Error("what ran is said to be missing")
	}
}
