package resources

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestOnlyAFailedCreateOrUpdateOfADatabaseIsRepaired(t *testing.T) {
	k := registeredKind{Kind: v1.Kind{ForcesParts: true}}
	for _, c := range []struct {
		job                  hcp.JobKind
		generation, observed int64
		isRepaired           bool
	}{
		{"database.create", 1, 0, true},
		{"database.update", 2, 1, true},
		{"database.delete", 1, 1, false},
		{"database.reopen", 1, 1, false},
	} {
		var r v1.Resource
		r.State, r.LastJob = hcp.ResourceError, &hcp.LastJob{Kind: c.job}
		r.Generation, r.ObservedGeneration = c.generation, c.observed
		if err := k.checkRepairable(r); (err == nil) != c.isRepaired {
			t.Errorf("after a failed %s: got %v", c.job, err)
		}
	}
}
