package ovn

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Add implements backend.Adder. It writes the same rows as Sync, and reads only those. A Sync of any node that has read
// the object's rows before them starts over, and one that reads them later also finds the part in the store.
func (p *provider) Add(ctx context.Context, id string, want backend.Want) (isDone bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	o, err := want(ctx)
	if err != nil || o == nil {
		return false, err
	}
	rows, err := translate(p.settings, o)
	if err != nil {
		return false, err
	}
	v := &view{provider: p, state: newState()}
	err = v.readRelated(ctx, id, rows)
	if _, isMissing := errors.AsType[backend.Missing](err); isMissing {
		return false, nil
	}
	isLost := func(r *row) bool { return len(r.parents) == 0 && v.rows[r.uuid] == nil } // Its other children went with it.
	if err != nil || slices.ContainsFunc(rows, isLost) {
		return false, err
	}
	sequence, err := p.commit(ctx, v.guards, v.diff(id, rows, v.state))
	if isRefusal(err, ovsdb.TimedOut) {
		return false, nil
	} else if err != nil {
		return false, failure(err)
	}
	if latest, err := want(ctx); err != nil || !reflect.DeepEqual(latest, o) {
		return false, err
	}
	return true, p.awaitNorthd(ctx, sequence)
}
