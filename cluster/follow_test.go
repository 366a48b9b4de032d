package cluster

import (
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// An owner of an older release answers not_governed during a hand-over, and the caller got that answer.
func TestTheRouterRepeatsACommandWhileTheClusterIsNotGoverned(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		var refusals atomic.Int64
		l.answers("b", func(_ hcp.Command, reply func(hcp.Answer)) {
			if refusals.Add(-1) >= 0 {
				reply(hcp.Answer{Fault: hcp.Errorf(hcp.CodeProviderUnavailable, "not_governed", "planted").Wire()})
				return
			}
			reply(hcp.Answer{Status: 200})
		})
		command := hcp.Command{Verb: hcp.VerbClusterOrphans, Cluster: owned(l.t, "b")}

		refusals.Store(3)
		if got, err := a.Do(l.t.Context(), command); err != nil || got.Status != 200 {
			l.t.Errorf("after three refusals: %+v, %v", got.Fault, err)
		}
		refusals.Store(1 << 30)
		if got, err := a.Do(l.t.Context(), command); err != nil || got.Fault == nil || got.Fault.Reason != "not_governed" {
			l.t.Errorf("a refusal that lasts until the deadline: %+v, %v", got.Fault, err)
		}
	})
}
