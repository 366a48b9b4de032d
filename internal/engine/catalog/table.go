package catalog

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// tableTTL is how old a catalogue row may be on a node that did not change it.
const tableTTL = 2 * time.Second

// Row is one catalogue record, decoded.
type Row[T any] struct {
	Value   T
	ID      string
	Name    string
	Parent  string
	Version int64
}

// Table keeps the rows of one kind for tableTTL: a create reads five of them.
type Table[T any] struct {
	store   persistence.Store
	records persistence.Catalogue // usually store
	now     func() time.Time
	kind    persistence.RecordKind
	word    string    // for people: "image"
	Adjust  func(T) T // is applied to each decoded value; may be nil

	mu     sync.Mutex
	until  time.Time
	rows   []Row[T]
	byID   map[string]int
	byName map[string]int
}

// NewTable returns an empty cache. word names a record in errors.
func NewTable[T any](store persistence.Store, c clock.Clock, kind persistence.RecordKind, word string) *Table[T] {
	return &Table[T]{store: store, records: store, now: clock.WithoutSteps(c).Now, kind: kind, word: word}
}

// Decode returns the row of a record.
func (t *Table[T]) Decode(r persistence.Record) (Row[T], error) {
	out := Row[T]{ID: r.ID, Name: r.Name, Parent: r.Parent, Version: r.Version}
	if err := json.Unmarshal(r.Body, &out.Value); err != nil {
		return out, hcp.Errorf(hcp.CodeInternal, "bad_record", "a %s record cannot be decoded", t.word).WithCause(err)
	}
	if t.Adjust != nil {
		out.Value = t.Adjust(out.Value)
	}
	return out, nil
}

// load must run under the lock.
func (t *Table[T]) load(ctx context.Context) error {
	now := t.now()
	if now.Before(t.until) {
		return nil
	}
	records, err := t.records.ListRecords(ctx, t.kind, "")
	if err != nil {
		return err
	}
	rows := make([]Row[T], 0, len(records))
	byID, byName := make(map[string]int, len(records)), make(map[string]int, len(records))
	for _, r := range records {
		d, err := t.Decode(r)
		if err != nil {
			return err
		}
		byID[d.ID] = len(rows)
		if d.Name != "" {
			byName[d.Name] = len(rows)
		}
		rows = append(rows, d)
	}
	t.rows, t.byID, t.byName, t.until = rows, byID, byName, now.Add(tableTTL)
	return nil
}

// List is every row by name; the slice must not be changed.
func (t *Table[T]) List(ctx context.Context) ([]Row[T], error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.load(ctx); err != nil {
		return nil, err
	}
	return t.rows, nil
}

// Known looks among the rows of the last read.
func (t *Table[T]) Known(ctx context.Context, idOrName string) (hit Row[T], found bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.load(ctx); err != nil {
		return hit, false, err
	}
	i, found := t.byID[idOrName]
	if !found {
		i, found = t.byName[idOrName]
	}
	if found {
		hit = t.rows[i]
	}
	return hit, found, nil
}

// Find takes an id or a name. What the cache does not have is asked of the
// store: it may be new.
func (t *Table[T]) Find(ctx context.Context, idOrName string) (Row[T], error) {
	if hit, found, err := t.Known(ctx, idOrName); found || err != nil {
		return hit, err
	}
	return t.Fresh(ctx, idOrName)
}

// Fresh reads the store: for whoever changes the row.
func (t *Table[T]) Fresh(ctx context.Context, idOrName string) (Row[T], error) {
	r, err := t.records.GetRecord(ctx, t.kind, idOrName)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return Row[T]{}, hcp.NotFound(t.word)
	}
	if err != nil {
		return Row[T]{}, err
	}
	return t.Decode(r)
}

// Forget makes the next reader read the store.
func (t *Table[T]) Forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.until = time.Time{}
}
