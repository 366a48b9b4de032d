package sqlstore

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Notary proves who wrote the notes of rows that wait for their seal. Without a key it
// signs none and takes all.
type Notary struct{ key atomic.Pointer[[]byte] }

// Use signs with the key from now on, and takes nothing that it did not sign.
func (n *Notary) Use(key []byte) { n.key.Store(&key) }

// Adopt signs notes after that id which an upgrade wrote, of rows from before there were
// seals, and says how far it came; empty: to the end. As soon as there is a seal it signs none: a
// note without a proof is somebody else's then.
func (n *Notary) Adopt(ctx context.Context, q Querier, after string) (string, error) {
	last, err := lastSeal(ctx, q)
	if err != nil || last.N > 0 {
		return "", err
	}
	rows, err := q.Query(ctx, `select id, marks from audit_unsealed where id > $1 and `+isText+` and marks not like $2 order by id limit `+strconv.Itoa(rowsAtOnce),
		after, "%"+macLine+"%")
	notes, err := collect(rows, err, scanNote)
	if err != nil || len(notes) == 0 {
		return "", err
	}
	for _, o := range notes {
		marks, err := parseMarks(o.text)
		if err != nil {
			continue // it stays as it is, and shows
		}
		found, err := auditRows(ctx, q, marks)
		if err != nil {
			return "", err
		}
		for i, row := range found {
			marks[i].Hash = hcp.HashAudit(row.Text)
		}
		if _, err := q.Exec(ctx, `update audit_unsealed set marks = $1 where id = $2`, n.sign(o.id, marksText(marks)), o.id); err != nil {
			return "", err
		}
	}
	return notes[len(notes)-1].id, nil
}

// sign adds the MAC of a note: of its id as well, so that a copy of it is none.
func (n *Notary) sign(id, text string) string {
	key := n.key.Load()
	if key == nil {
		return text
	}
	mac := hmac.New(sha256.New, *key)
	mac.Write([]byte(id + "\n" + text))
	return text + macLine + hex.EncodeToString(mac.Sum(nil))
}

const macLine = "\nmac "

// note is what one group of commits has appended.
type note struct{ id, text string }

// open reads what noteAudit wrote; false: somebody else wrote it, or changed it.
func (n *Notary) open(o note) ([]hcp.AuditMark, bool) {
	text, _, _ := strings.Cut(o.text, macLine)
	if n.key.Load() != nil && !hmac.Equal([]byte(n.sign(o.id, text)), []byte(o.text)) {
		return nil, false
	}
	marks, err := parseMarks(text)
	for _, m := range marks {
		if m.Hash == "" || !isPlainID(string(m.ID)) {
			return nil, false
		}
	}
	return marks, err == nil && len(marks) > 0
}

// noteAudit writes which rows the group has appended, with what is in them: one note for
// all its members. The seal covers what the note says, so that a row that is changed
// before it is sealed shows as one that is changed after.
func (g *Group) noteAudit(ctx context.Context) error {
	if len(g.appended) == 0 {
		return nil
	}
	marks := make([]hcp.AuditMark, len(g.appended))
	for i, a := range g.appended {
		marks[i] = hcp.AuditMark{ID: a.id, At: a.time, Hash: hcp.HashAudit(a.body)}
	}
	id := string(marks[0].ID)
	g.appended = nil
	return g.put(ctx, nil, `insert into audit_unsealed (id, marks) values ($1, $2)`, id, g.notary.sign(id, marksText(marks)))
}

// isPlainID reports whether an id can be one of the log: any other may read otherwise
// in an export than in the database, and its seal would never be good again.
func isPlainID(id string) bool {
	isOdd := func(r rune) bool { return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') }
	return strings.HasPrefix(id, string(hcp.KindAudit)+"_") && !strings.ContainsFunc(id, isOdd)
}

// isText holds where an id is text, as all are that HCP writes: SQLite keeps others
// too, which no statement finds by their name.
const isText = `cast(id as text) = id`

// judged are the marks of each note; nil: no commit wrote it, or it is sealed already and
// was put back, so that its rows would count twice and hide others that nobody wrote.
func (n *Notary) judged(ctx context.Context, q Querier, notes []note) ([][]hcp.AuditMark, error) {
	out := make([][]hcp.AuditMark, len(notes))
	var first int64
	for i, o := range notes {
		if marks, isTrue := n.open(o); isTrue {
			out[i] = marks
			if first == 0 || marks[0].At < first {
				first = marks[0].At
			}
		}
	}
	if first == 0 {
		return out, nil
	}
	sealed := map[hcp.AuditID]bool{}
	rows, err := q.Query(ctx, `select marks from audit_seals where at >= $1`, first-sealedAhead.Microseconds())
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var text string
		if err := rows.Scan(&text); err != nil {
			return struct{}{}, err
		}
		marks, err := parseMarks(text)
		for _, m := range marks {
			sealed[m.ID] = true
		}
		return struct{}{}, err
	})
	for i, marks := range out {
		if len(marks) > 0 && sealed[marks[0].ID] {
			out[i] = nil
		}
	}
	return out, err
}

// sealedAhead is how far the clock of who seals may be behind that of who wrote.
const sealedAhead = 2 * time.Second

// readNotes passes over notes that no commit wrote: they stay where they are, for who
// looks into it, and the rows of others are sealed.
func (r Reads) readNotes(ctx context.Context, q Querier, tail *persistence.AuditTail, limit int) error {
	atOnce := max(limit, rowsAtOnce)
	for after := ""; ; {
		rows, err := q.Query(ctx, `select id, marks from audit_unsealed where id > $1 and `+isText+` order by id limit `+strconv.Itoa(atOnce), after)
		notes, err := collect(rows, err, scanNote)
		if err != nil {
			return err
		}
		judged, err := r.Notes.judged(ctx, q, notes)
		if err != nil {
			return err
		}
		for i, n := range notes {
			if len(tail.Marks) >= limit {
				return nil
			}
			after = n.id
			if judged[i] != nil {
				tail.Batches, tail.Marks = append(tail.Batches, n.id), append(tail.Marks, judged[i]...)
			}
		}
		if len(notes) < atOnce {
			return nil
		}
	}
}

func scanNote(rows Rows) (n note, err error) {
	err = rows.Scan(&n.id, &n.text)
	return n, err
}

// countNotes counts the rows that wait for a seal, and the notes that are not true.
func (r Reads) countNotes(ctx context.Context, q Querier, span *persistence.AuditSpan) error {
	rows, err := q.Query(ctx, `select case when `+isText+` then id else '' end, case when `+isText+` then marks else '' end from audit_unsealed`)
	notes, err := collect(rows, err, scanNote)
	if err != nil {
		return err
	}
	judged, err := r.Notes.judged(ctx, q, notes)
	for _, marks := range judged {
		if span.Unsealed += int64(len(marks)); marks == nil {
			span.Spoiled++
		}
	}
	return err
}
