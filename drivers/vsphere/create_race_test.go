package vsphere_test

import (
	"net/http/httptrace"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// The earlier clone finishes before each request of the repeated create in turn.
func TestACloneThatFinishesDuringARepeatedCreateIsNotStartedAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, vspheretest.Options{}, nil)
	for _, attempt := range []int{1, 2} {
		for at := int64(1); ; at++ {
			spec := l.spec()
			ref, token := l.prepared(spec), tok(spec.VM)
			ok(t, l.ctl.ResetCounts(t.Context()))
			ok(t, l.ctl.HangTask(t.Context(), simapi.OpClone, 1))
			first, err := l.Create(t.Context(), token, ref, spec)
			ok(t, err)
			finish := func() {
				l.control("release", simapi.OpRequest{Op: simapi.OpClone})
				l.do(first, nil)
			}

			var requests atomic.Int64
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) {
				if requests.Add(1) == at {
					finish()
				}
			}})
			token.Attempt = attempt
			if _, err := l.open(nil).Create(ctx, token, ref, spec); err != nil {
				l.refuse(err, hcp.CodeProviderUnavailable, "busy")
			}
			count, err := l.ctl.Count(t.Context(), simapi.OpClone)
			ok(t, err)
			if count.Calls != 1 {
				t.Fatalf("attempt %d, request %d: %d clones were started, want 1", attempt, at, count.Calls)
			}
			if requests.Load() < at {
				if finish(); at < 3 {
					t.Fatalf("only %d requests were seen", at-1)
				}
				break
			}
		}
	}
}
