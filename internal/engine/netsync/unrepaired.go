package netsync

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// maxNamed is how many objects that cannot be repaired the provider's health names.
const maxNamed = 5

// storeProgress keeps what is unrepaired in the provider's record, where it degrades the health that any node reports.
// Once every task that is due has had an attempt, it also ends the repair that an operator has requested.
func (f *follower) storeProgress(ctx context.Context, isIdle bool) error {
	if !f.hasScanned && f.failed == 0 { // The findings of the last leader still hold.
		return nil
	}
	if err := f.storeDifferences(ctx); err != nil {
		return err
	}
	unrepaired, err := f.unrepaired(ctx)
	if err != nil {
		return err
	}
	next := f.provider
	r := next.Repair
	endsRepair := isIdle && !r.RequestedAt.IsZero() && r.FinishedAt.IsZero() && r.RequestedAt.Equal(f.scannedFor)
	if !endsRepair && slices.Equal(unrepaired, next.Unrepaired) {
		return nil
	}
	now := f.clock.Now()
	if endsRepair {
		next.Repair.FinishedAt, next.Repair.Repaired = now, f.repairs
	}
	next = next.WithUnrepaired(now, unrepaired)
	return backend.StoreState(ctx, f.Store, next, f.version, f.provider.Health, hcp.EventID(f.NewID(hcp.KindEvent)), now)
}

// unrepaired describes for operators what is known to differ. Orphans and lost objects have reports of their own.
func (f *follower) unrepaired(ctx context.Context) (warnings []string, err error) {
	if f.isUncompared() {
		warnings = append(warnings, "its objects cannot be compared with the database: "+f.scanFailure)
	}
	var failing []*task
	isWaiting := false
	for _, t := range f.queue {
		switch {
		case !t.differs || t.isLost || t.project == "":
		case t.failures > 0:
			failing = append(failing, t)
		default:
			isWaiting = true
		}
	}
	if isWaiting {
		warnings = append(warnings, "some objects differ from the database and are not repaired yet; "+
			"those of a frozen project wait for the end of the freeze")
	}
	slices.SortFunc(failing, func(a, b *task) int { return strings.Compare(a.id, b.id) })
	for _, t := range failing[:min(len(failing), maxNamed)] {
		if t.title == "" {
			about, err := Reader{f.Store}.subject(ctx, t.id)
			if err != nil {
				return nil, err
			}
			t.title = strings.TrimSpace(about.Kind+" "+about.Name) + " (" + t.id + ")"
		}
		warnings = append(warnings, strings.TrimSpace(t.title)+" cannot be repaired: "+t.failure)
	}
	if len(failing) > maxNamed {
		warnings = append(warnings, fmt.Sprintf("more than %d objects cannot be repaired; the leader's log names all", maxNamed))
	}
	return warnings, nil
}

// causeOf returns the text of an error for operators, who may see more than its message.
func causeOf(err error) string {
	e := hcp.AsError(err)
	if e.Err != nil {
		return e.Err.Error()
	}
	return e.Message
}
