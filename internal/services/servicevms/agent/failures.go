package agent

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// activity is something that the agent repeats.
type activity struct{ verb, condition string }

var (
	syncing   = activity{verb: "reach hcpd"}
	receiving = activity{"store its configuration", "store_failed"}
	applying  = activity{"apply its configuration", "apply_failed"}
	holding   = activity{"update its virtual IPs", "virtual_ip_failed"}
	growing   = activity{"grow its file system", "grow_failed"}
)

// patience is how long an activity fails before that is a condition, and the pause between two log lines about it.
const patience = 30 * time.Second

type failure struct {
	err             error
	since, loggedAt time.Duration
}

// failures knows which activities keep failing.
type failures struct {
	clock   clock.Clock
	log     *slog.Logger
	mu      sync.Mutex
	current map[activity]failure
}

func newFailures(clk clock.Clock, log *slog.Logger) *failures {
	return &failures{clock: clk, log: log, current: map[activity]failure{}}
}

// record takes the result of an attempt.
func (f *failures) record(a activity, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	last, wasFailing := f.current[a]
	if err == nil {
		if wasFailing {
			f.log.Info("the member can now " + a.verb)
		}
		delete(f.current, a)
		return
	}
	now := f.clock.Mono()
	if !wasFailing {
		last.since = now
	}
	if !wasFailing || last.err.Error() != err.Error() || now-last.loggedAt >= patience {
		f.log.Warn("the member cannot "+a.verb, "error", err)
		last.loggedAt = now
	}
	last.err = err
	f.current[a] = last
}

func (f *failures) conditions() (list []protocol.Condition) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, a := range []activity{receiving, applying, holding, growing} {
		last, isFailing := f.current[a]
		if !isFailing || f.clock.Mono()-last.since < patience {
			continue
		}
		fault, isPublic := errors.AsType[Fault](last.err)
		if !isPublic {
			fault = Fault{
				Reason:  "internal_error",
				Message: "the member cannot " + a.verb + "; an operator can find the cause on its serial console",
			}
		}
		condition := protocol.Condition{Type: a.condition, Reason: fault.Reason, Message: fault.Message}
		if fault.IsInProgress {
			condition.Type = "in_progress"
		}
		list = append(list, condition)
	}
	return list
}
