package steps

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/wiretest"
)

// A job goes on by the place of its step: a node that declares other steps for its kind
// would take up the wrong one. Another course is another kind.
func TestI10_JobsOfTheReleaseBeforeHaveTheirSteps(t *testing.T) {
	now := map[hcp.JobKind][]string{}
	for kind, d := range Definitions() {
		for _, s := range d.Steps {
			now[kind] = append(now[kind], s.Name)
		}
	}
	wiretest.Keep(t, now)
}
