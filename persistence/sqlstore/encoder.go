package sqlstore

import (
	"context"
	"sync/atomic"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Encoder renders rows in the formats that an installation has enabled. Its zero value uses none.
type Encoder struct{ isCompact atomic.Bool }

// UseFormats selects the encoding. The first release cannot check formats, so rows stay plain for as long as the
// database would admit it.
func (e *Encoder) UseFormats(ctx context.Context, q Querier, inst hcp.Installation) error {
	if isEnabled := inst.FormatEnabled(hcp.FormatCompactRows); !isEnabled || e.isCompact.Load() {
		e.isCompact.Store(isEnabled)
		return nil
	}
	var admitted int64
	err := q.QueryRow(ctx, `select count(*) from `+firstReleaseAdmission).Scan(&admitted)
	e.isCompact.Store(err == nil && admitted == 0)
	return err
}

// Prepare is the function Prepare in the selected encoding.
func (e *Encoder) Prepare(c persistence.Commit) (*Prepared, error) {
	return encoding(e.isCompact.Load()).prepare(c)
}
