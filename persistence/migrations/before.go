package migrations

import "context"

// Before is called with the schema version of a database that is about to be migrated.
type Before func(ctx context.Context, schema int64) error

// Run calls b, unless that is nil or the database is new.
func (b Before) Run(ctx context.Context, schema int64) error {
	if b == nil || schema == 0 {
		return nil
	}
	return b(ctx, schema)
}
