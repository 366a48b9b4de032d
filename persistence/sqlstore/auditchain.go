package sqlstore

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/packjson"
	"github.com/lotuscloud/hcp/persistence"
)

// metaCut is where in the meta table it stands how far retention has cut the chain.
const metaCut = "audit_cut"

// parseMarks reads lines of time, id and, where it was sealed, hash.
func parseMarks(text string) ([]hcp.AuditMark, error) {
	if text == "" {
		return nil, nil
	}
	var marks []hcp.AuditMark
	for line := range strings.SplitSeq(text, "\n") {
		at, rest, _ := strings.Cut(line, " ")
		id, hash, _ := strings.Cut(rest, " ")
		n, err := strconv.ParseInt(at, 10, 64)
		if err != nil || id == "" {
			return nil, damaged("seal of the audit log", err)
		}
		marks = append(marks, hcp.AuditMark{ID: hcp.AuditID(id), At: n, Hash: hash})
	}
	return marks, nil
}

func marksText(marks []hcp.AuditMark) string {
	lines := make([]string, len(marks))
	for i, m := range marks {
		lines[i] = strings.TrimSuffix(strconv.FormatInt(m.At, 10)+" "+string(m.ID)+" "+m.Hash, " ")
	}
	return strings.Join(lines, "\n")
}

const sealColumns = `n, at, total, prev, hash, signer, signature`

func scanSeal(row Row, more ...any) (hcp.AuditSeal, error) {
	var s hcp.AuditSeal
	var at int64
	err := row.Scan(append([]any{&s.N, &at, &s.Count, &s.Prev, &s.Hash, &s.PublicKey, &s.Signature}, more...)...)
	s.Time = fromMicros(at)
	return s, err
}

func lastSeal(ctx context.Context, q Querier) (hcp.AuditHead, error) {
	s, err := scanSeal(q.QueryRow(ctx, `select `+sealColumns+` from audit_seals order by n desc limit 1`))
	if err == ErrNoRows { // all may have been cut
		cut, err := auditCut(ctx, q)
		if cut == nil {
			return hcp.AuditHead{}, err
		}
		return cut.AuditHead, err
	}
	return s.AuditHead, err
}

func auditCut(ctx context.Context, q Querier) (*hcp.AuditCut, error) {
	text, err := meta(ctx, q, metaCut)
	if err != nil || text == "" {
		return nil, err
	}
	var cut hcp.AuditCut
	if err := parse([]byte(text), &cut); err != nil {
		return nil, damaged("cut of the audit log", err)
	}
	return &cut, nil
}

// AuditTail reads the notes of commits.
func (r Reads) AuditTail(ctx context.Context, limit int) (persistence.AuditTail, error) {
	var tail persistence.AuditTail
	err := r.DB.Snapshot(ctx, func(q Querier) (err error) {
		if tail.Last, err = lastSeal(ctx, q); err != nil {
			return err
		}
		return r.readNotes(ctx, q, &tail, limit)
	})
	return tail, err
}

// rowsAtOnce is how many rows one statement looks up by their key.
const rowsAtOnce = 100

// auditRows finds the rows that the marks name, in their order.
func auditRows(ctx context.Context, q Querier, marks []hcp.AuditMark) ([]hcp.AuditRow, error) {
	out := make([]hcp.AuditRow, 0, len(marks))
	for len(out) < len(marks) {
		some := marks[len(out):min(len(out)+rowsAtOnce, len(marks))]
		var b strings.Builder
		args := make([]any, 0, 2*len(some))
		for i, m := range some {
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString("(cast($" + strconv.Itoa(2*i+1) + " as bigint), cast($" + strconv.Itoa(2*i+2) + " as text))")
			args = append(args, m.At, m.ID)
		}
		rows, err := q.Query(ctx, `select time, id, kind, actor, action, project, request_id, body from audit where (time, id) in (values `+b.String()+`)`, args...)
		if err != nil {
			return nil, err
		}
		found := map[hcp.AuditID]hcp.AuditRow{}
		_, err = collect(rows, nil, func(rows Rows) (struct{}, error) {
			var a auditRow
			err := rows.Scan(&a.time, (*string)(&a.id), (*string)(&a.kind), &a.actor, &a.action, (*string)(&a.project), (*string)(&a.requestID), &a.body)
			if text, err := packjson.Unpack([]byte(a.body)); err == nil { // A damaged row does not match its hash.
				a.body = string(text)
			}
			found[a.id] = hcp.AuditRow{Text: a.body, IsTwisted: !a.isTrue()}
			return struct{}{}, err
		})
		if err != nil {
			return nil, err
		}
		for _, m := range some {
			row, has := found[m.ID]
			row.IsMissing = !has
			out = append(out, row)
		}
	}
	return out, nil
}

// isTrue reports whether the columns say what the text does.
func (a auditRow) isTrue() bool {
	var r hcp.AuditRecord
	if parse([]byte(a.body), &r) != nil {
		return false
	}
	return a.time == micros(r.Time) && a.id == r.ID && a.kind == r.Kind && a.actor == r.Actor && a.action == r.Action && a.project == r.Project && a.requestID == r.RequestID
}

// SealAudit appends one seal. Everything is judged before anything is written.
func SealAudit(ctx context.Context, q Querier, s hcp.AuditSeal, batches []string) error {
	last, err := lastSeal(ctx, q)
	if err != nil {
		return err
	}
	if last.N != s.N-1 || last.Hash != s.Prev {
		return tooLate()
	}
	n, err := q.Exec(ctx, `insert into audit_seals (n, at, total, prev, hash, signer, signature, marks) values ($1, $2, $3, $4, $5, $6, $7, $8)
		on conflict (n) do nothing`, s.N, micros(s.Time), s.Count, s.Prev, s.Hash, s.PublicKey, s.Signature, marksText(s.Marks))
	if err != nil {
		return err
	}
	if n == 0 {
		return tooLate()
	}
	g, lost := NewGroup(q, nil, nil), hcp.Errorf(hcp.CodeInternal, "lost_row", "a record of unsealed audit rows disappeared")
	for _, id := range batches {
		if err := g.put(ctx, lost, `delete from audit_unsealed where id = $1`, id); err != nil {
			return err
		}
	}
	return nil
}

func tooLate() *persistence.Refusal {
	return &persistence.Refusal{Kind: persistence.RefusedVersion, Err: hcp.Errorf(hcp.CodeConflict, "sealed_already", "another node sealed the audit log concurrently")}
}

// AuditSeals reads seals with their rows.
func (r Reads) AuditSeals(ctx context.Context, after int64, limit int) ([]hcp.SealedAudit, error) {
	var out []hcp.SealedAudit
	err := r.DB.Snapshot(ctx, func(q Querier) error {
		if cut, err := auditCut(ctx, q); err != nil {
			return err
		} else if cut != nil {
			after = max(after, cut.N) // what a purge has not come to yet is gone all the same
		}
		for n := 0; n < limit; {
			var text string
			s, err := scanSeal(q.QueryRow(ctx, `select `+sealColumns+`, marks from audit_seals where n > $1 order by n limit 1`, after), &text)
			if err == ErrNoRows {
				return nil
			}
			if err != nil {
				return err
			}
			if s.Marks, err = parseMarks(text); err != nil {
				return err
			}
			rows, err := auditRows(ctx, q, s.Marks)
			if err != nil {
				return err
			}
			out = append(out, hcp.SealedAudit{Seal: s, Rows: rows})
			after = s.N
			n += max(len(rows), 1)
		}
		return nil
	})
	return out, err
}

// SealBefore goes by sequence, because the times are out of order if the clock was set back.
func (r Reads) SealBefore(ctx context.Context, at time.Time) (hcp.AuditHead, error) {
	s, err := scanSeal(r.DB.QueryRow(ctx, `select `+sealColumns+` from audit_seals
		where n < coalesce((select n from audit_seals where at >= $1 order by n limit 1), (select max(n) + 1 from audit_seals))
		order by n desc limit 1`, micros(at)))
	return one(s.AuditHead, err, "seal")
}

// PutCut stores how far the chain is cut, unless it is cut further already, and
// returns what stands.
func PutCut(ctx context.Context, q Querier, cut hcp.AuditCut) (hcp.AuditCut, error) {
	stands, err := auditCut(ctx, q)
	if err != nil || stands != nil && stands.N >= cut.N {
		if stands != nil {
			cut = *stands
		}
		return cut, err
	}
	body, err := render(cut)
	if err != nil {
		return cut, err
	}
	return cut, putMeta(ctx, q, metaCut, body)
}

// DropSeal drops the oldest seal up to n with its rows; false: none is left.
func DropSeal(ctx context.Context, q Querier, upTo int64) (rows int64, found bool, err error) {
	var n int64
	var text string
	err = q.QueryRow(ctx, `select n, marks from audit_seals where n <= $1 order by n limit 1`, upTo).Scan(&n, &text)
	if err == ErrNoRows {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	marks, err := parseMarks(text)
	if err != nil {
		return 0, false, err
	}
	for _, m := range marks {
		dropped, err := q.Exec(ctx, `delete from audit where time = $1 and id = $2`, m.At, m.ID)
		if err != nil {
			return 0, false, err
		}
		rows += dropped
	}
	_, err = q.Exec(ctx, `delete from audit_seals where n = $1`, n)
	return rows, true, err
}

// AuditSpan counts the log in one snapshot.
func (r Reads) AuditSpan(ctx context.Context) (persistence.AuditSpan, error) {
	var span persistence.AuditSpan
	err := r.DB.Snapshot(ctx, func(q Querier) (err error) {
		if span.Cut, err = auditCut(ctx, q); err != nil {
			return err
		}
		last, err := lastSeal(ctx, q)
		if err != nil {
			return err
		}
		if err := q.QueryRow(ctx, `select count(*) from audit`).Scan(&span.Rows); err != nil {
			return err
		}
		if err := r.countNotes(ctx, q, &span); err != nil {
			return err
		}
		sealed := last.Count
		if span.Cut != nil { // what a purge has not come to yet
			left, err := countMarks(ctx, q, `select marks from audit_seals where n <= $1`, span.Cut.N)
			if err != nil {
				return err
			}
			sealed += left - span.Cut.Count
		}
		span.Strays = max(span.Rows-span.Unsealed-sealed, 0)
		return nil
	})
	return span, err
}

func countMarks(ctx context.Context, q Querier, query string, arg any) (n int64, err error) {
	rows, err := q.Query(ctx, query, arg)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var text string
		err := rows.Scan(&text)
		if text != "" {
			n += int64(strings.Count(text, "\n") + 1)
		}
		return struct{}{}, err
	})
	return n, err
}

// writeOpen keeps the side table of calls that take long.
func (g *Group) writeOpen(ctx context.Context, p *Prepared, _ *plan) error {
	for _, o := range p.opened {
		if err := g.put(ctx, nil, `insert into audit_open (request_id, until_at, body) values ($1, $2, $3) on conflict (request_id) do nothing`,
			o.requestID, o.until, o.body); err != nil {
			return err
		}
	}
	for _, id := range p.Closed {
		if err := g.put(ctx, nil, `delete from audit_open where request_id = $1`, id); err != nil {
			return err
		}
	}
	return nil
}

// StaleCalls reads calls whose end nobody has written in time.
func (r Reads) StaleCalls(ctx context.Context, now time.Time, limit int) ([]hcp.OpenCall, error) {
	rows, err := r.DB.Query(ctx, `select body from audit_open where until_at <= $1 order by until_at limit `+strconv.Itoa(limit), micros(now))
	return collect(rows, err, func(rows Rows) (hcp.OpenCall, error) {
		var o hcp.OpenCall
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return o, err
		}
		if err := parse(body, &o); err != nil {
			return o, damaged("open call", err)
		}
		return o, nil
	})
}
