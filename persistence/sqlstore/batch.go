package sqlstore

import "context"

// Batcher is a Pipeline that runs many uses of one statement as a single statement.
type Batcher interface {
	Pipeline
	// Insert is Later for a statement of the form "insert into T (...) values (...) ..." with one row, which uses
	// parameters only in that row. It may overtake statements about other tables and about other rows. An upsert must
	// therefore name its row with a key; a row that can only be new needs none.
	Insert(key string, miss error, query string, args ...any)
	// Foresee announces a read. Its result is that of the time when the next statement is sent.
	Foresee(query string, args ...any)
}

// insert is put for the statements of Batcher.Insert.
func (g *Group) insert(ctx context.Context, key string, miss error, query string, args ...any) error {
	if b, ok := g.pipe.(Batcher); ok {
		b.Insert(key, miss, query, args...)
		return nil
	}
	return g.put(ctx, miss, query, args...)
}

// Lookups is implemented by a Snapshotter that has a cheaper way to run frequent reads by primary key.
type Lookups interface {
	// Lookups returns a Querier for selects with a constant text and a few rows in no particular order.
	Lookups() Querier
}

func (r Reads) lookups() Querier {
	if l, ok := r.DB.(Lookups); ok {
		return l.Lookups()
	}
	return r.DB
}
