package sqlstore

import (
	"context"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// nextEvents reads the events directly after pos without a transaction. Positions have no gaps, so those of the
// result prove that none was purged. ok is false without such proof.
func (r Reads) nextEvents(ctx context.Context, pos int64, limit int) (events []hcp.Event, ok bool, err error) {
	query := `select seq, pos, body from events where pos > $1 and pos <= $2 order by pos limit ` + strconv.Itoa(limit)
	rows, err := r.DB.Query(ctx, query, pos, pos+searchWindow)
	if events, err = collect(rows, err, scanEvent); err != nil {
		return nil, false, err
	}
	if n := len(events); n > 0 {
		return events, events[n-1].Pos == pos+int64(n), nil
	}
	last, err := r.LastPosition(ctx)
	return nil, pos >= last, err
}
