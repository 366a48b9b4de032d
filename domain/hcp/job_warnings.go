package hcp

import (
	"fmt"
	"slices"
)

// NoteUnconfirmed is the note of a step whose network change a host had not applied when the step ended.
const NoteUnconfirmed = "not_in_force_everywhere"

// NoteNotNeeded is the note of a step that had no work. Clients leave such a step out of their progress.
const NoteNotNeeded = "not_needed"

// WarningUnconfirmed is the warning of a job that has such a step. It names no host, because tenants see it.
const WarningUnconfirmed = "the change is saved, but a host that serves this project has not applied it yet, so the previous " +
	"network settings may still be in force there; the host applies it when it catches up, and the operator can see it " +
	"with hcpctl system status"

func (j Job) warnings() []string {
	warnings := j.Params.Rebuild.warnings()
	for _, copying := range j.Params.After {
		warnings = append(warnings, fmt.Sprintf("this job waits for %s (%s), which copies the data; "+
			"unless that job succeeds, this one fails and changes nothing", copying.ID, copying.Kind))
	}
	if slices.ContainsFunc(j.Steps, func(s Step) bool { return s.Note == NoteUnconfirmed }) {
		warnings = append(warnings, WarningUnconfirmed)
	}
	return warnings
}
