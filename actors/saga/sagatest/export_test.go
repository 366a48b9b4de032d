package sagatest

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ProveLostResults is Prove with only the faults that lose a step's progress: a crash at each read, a crash and a lost
// response after each change, and a crash before each commit. Every story still runs.
func ProveLostResults(t *testing.T, kinds map[hcp.JobKind]saga.Definition, ground func(*testing.T) *Ground) *Seen {
	return proveWith(t, kinds, ground, func(x wrong, base told) bool {
		switch {
		case x.commit > 0:
			return x.commits == CommitDieBefore
		case base.calls[x.call-1].Mutates:
			return x.strike == DieAfter || x.strike == ReplyLost
		}
		return x.strike == DieBefore
	})
}
