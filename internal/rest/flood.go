package rest

import (
	"strconv"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// floodWindow is how long refusals are counted before they become one row.
const floodWindow = time.Minute

// maxFloods bounds how many sources are told apart; what comes after is one.
const maxFloods = 4096

// floods folds refusals that cost their caller nothing. Whoever sends no valid token,
// or more calls than allowed, could else fill the audit log at will.
type floods struct {
	most int // rows a minute and source that stand for one call each

	mu    sync.Mutex
	byKey map[string]*flood
	begun time.Time
	rows  int // single ones of all sources since then
}

type flood struct {
	begun, last time.Time
	calls       int64 // all of them
	folded      int64
	row         hcp.AuditRecord // the first that was folded
}

// foldable refusals are made before any work is.
func foldable(e *hcp.Error) bool {
	return e != nil && (e.Code == hcp.CodeUnauthorized || e.Code == hcp.CodeRateLimited)
}

// fold takes the row of a refusal and reports whether it needs none of its own.
func (f *floods) fold(r hcp.AuditRecord) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byKey == nil {
		f.byKey = map[string]*flood{}
	}
	if r.Time.Sub(f.begun).Abs() >= floodWindow {
		f.begun, f.rows = r.Time, 0
	}
	key := r.Source + " " + r.Result
	if r.Result == string(hcp.CodeRateLimited) {
		key = r.Actor + " " + r.Result
	}
	w := f.byKey[key]
	if w == nil && (len(f.byKey) >= maxFloods || f.rows >= 10*f.most) { // too many sources to tell apart
		key = r.Result
		r.Source = ""
		if w = f.byKey[key]; w == nil {
			w = &flood{begun: r.Time, calls: int64(f.most)}
		}
	}
	if w == nil {
		w = &flood{begun: r.Time}
	}
	f.byKey[key] = w
	w.calls++
	w.last = r.Time
	if w.calls <= int64(f.most) {
		f.rows++
		return false
	}
	if w.folded++; w.folded == 1 {
		w.row = r
	}
	return true
}

// over ends the windows that are over, all with the zero time, and returns the rows
// that stand for what was folded in them.
func (f *floods) over(now time.Time) (rows []hcp.AuditRecord) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, w := range f.byKey {
		if !now.IsZero() && now.Sub(w.begun).Abs() < floodWindow {
			continue
		}
		delete(f.byKey, key)
		if w.folded == 0 {
			continue
		}
		r := w.row
		r.Count, r.Time = w.folded, w.last
		r.DryRun = false // The first of them says nothing about the others.
		r.Reason = strconv.FormatInt(w.folded, 10) + " similar requests since " + w.row.Time.Format(time.RFC3339) + " on"
		rows = append(rows, r)
	}
	return rows
}
