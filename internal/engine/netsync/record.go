package netsync

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/lotuscloud/hcp/persistence"
)

// UpdateRecord stores what next makes of a record, unless that is no change. A record that does not exist is a zero T.
func UpdateRecord[T any](ctx context.Context, store persistence.Store, kind persistence.RecordKind, id string, next func(T) T) error {
	var recorded T
	version, err := Reader{store}.ReadRecord(ctx, kind, id, &recorded)
	if err != nil {
		return err
	}
	value := next(recorded)
	if reflect.DeepEqual(value, recorded) {
		return nil
	}
	record := persistence.Record{Kind: kind, ID: id, Version: version}
	if record.Body, err = json.Marshal(value); err != nil {
		return err
	}
	return store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
}
