package v1

import "time"

// StoreSize is how large the store is, and what of it goes by itself.
type StoreSize struct {
	Engine    string      `json:"engine" doc:"sqlite or postgresql"`
	Bytes     int64       `json:"bytes" doc:"Total size, including indexes"`
	FreeBytes int64       `json:"free_bytes" doc:"The part of bytes that is free for reuse by new rows"`
	Tables    []TableSize `json:"tables" nullable:"false" doc:"Tables, largest first"`
}

// TableSize is one table of the store.
type TableSize struct {
	Name    string     `json:"name"`
	Rows    int64      `json:"rows" doc:"Number of rows. An estimate on PostgreSQL"`
	Bytes   int64      `json:"bytes" doc:"Size including indexes, or 0 if unknown"`
	Dead    int64      `json:"dead_rows" doc:"Deleted or replaced rows whose space has not been reclaimed"`
	Oldest  *time.Time `json:"oldest,omitempty" doc:"Timestamp of the oldest row, for tables that grow over time"`
	KeepFor string     `json:"keep_for,omitempty" doc:"Retention period. Omitted if rows are kept forever or for the lifetime of their resource"`
	Due     int64      `json:"due_rows" doc:"Rows past the retention period. The next purge removes those that are no longer referenced"`
}
