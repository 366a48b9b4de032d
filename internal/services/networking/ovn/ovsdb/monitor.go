package ovsdb

import (
	"context"
	"crypto/rand"
	"encoding/json"
)

// Watched selects the columns of a table in which Monitor reports changes. It also reports the deletes of rows.
type Watched struct {
	Columns []string
	Where   []Condition // One of them must hold. Without any, all rows are watched.
}

// Monitor calls changed with the names of the watched tables that a transaction has changed. A busy server reports
// several transactions at once. changed must not block.
//
// A monitor ends with its connection, so the caller repeats the call. isNew reports that there was none, and that
// changes may have been missed. Otherwise all earlier changes have been reported when Monitor returns.
func (c *Client) Monitor(ctx context.Context, tables map[string]Watched, changed func(tables []string)) (isNew bool, err error) {
	conn, err := c.connection(ctx)
	if err != nil {
		return false, err
	}
	if !conn.changed.CompareAndSwap(nil, &changed) {
		_, err := conn.transact(ctx, c.config.Database) // The server sends pending updates before any response.
		return false, err
	}
	requests := map[string]any{}
	for name, w := range tables {
		requests[name] = []any{map[string]any{
			"columns": w.Columns,
			"where":   append([]Condition{}, w.Where...),
			"select":  map[string]bool{"initial": false, "insert": false, "delete": true, "modify": true},
		}}
	}
	if err := conn.call(ctx, new(json.RawMessage), "monitor_cond", []any{c.config.Database, rand.Text(), requests}); err != nil {
		conn.changed.Store(nil) // If the server has started it after all, a second monitor does no harm.
		return false, err
	}
	return true, nil
}

// notify handles the notification update2 of ovsdb-server(7).
func (c *conn) notify(params json.RawMessage) error {
	var updates map[string]json.RawMessage
	if err := json.Unmarshal(params, &[]any{new(string), &updates}); err != nil {
		return err
	}
	tables := make([]string, 0, len(updates))
	for name := range updates {
		tables = append(tables, name)
	}
	if changed := c.changed.Load(); changed != nil {
		(*changed)(tables)
	}
	return nil
}
