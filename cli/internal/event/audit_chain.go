package event

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// An export is lines of JSON: first the chain's key, then the rows as they are
// stored, and behind those that it covers each seal.
type ExportLine struct {
	Chain *v1.AuditChain `json:"chain,omitempty"`
	Seal  *hcp.AuditSeal `json:"seal,omitempty"`
	// Row is one that cannot stand as it is: its text is no line of JSON any more.
	Row *ExportedRow `json:"row,omitempty"`
}

type ExportedRow struct {
	ID hcp.AuditID `json:"id"`
	hcp.AuditRow
}

// chainReader yields a log seal by seal; io.EOF is its end.
type chainReader interface {
	first(ctx context.Context) (v1.AuditChain, error)
	next(ctx context.Context) (hcp.SealedAudit, error)
}

// serverChain reads the log of a server, up to the seal that was the last one known
// at an empty answer.
type serverChain struct {
	ops   *client.Ops
	items []hcp.SealedAudit
	after int64
}

func (s *serverChain) first(ctx context.Context) (v1.AuditChain, error) {
	page, err := s.ops.AuditChain(ctx, 0)
	s.items = page.Items
	return page, err
}

func (s *serverChain) next(ctx context.Context) (hcp.SealedAudit, error) {
	if len(s.items) == 0 {
		if s.after == 0 {
			return hcp.SealedAudit{}, io.EOF
		}
		page, err := s.ops.AuditChain(ctx, s.after)
		if err == nil && len(page.Items) == 0 {
			err = io.EOF
		}
		if err != nil {
			return hcp.SealedAudit{}, err
		}
		s.items = page.Items
	}
	item := s.items[0]
	s.items, s.after = s.items[1:], item.Seal.N
	return item, nil
}

// fileChain reads an export.
type fileChain struct {
	lines *bufio.Reader
	line  int
}

func (f *fileChain) read() (text []byte, parsed ExportLine, err error) {
	for len(text) == 0 {
		if text, err = f.lines.ReadBytes('\n'); err != nil && (!errors.Is(err, io.EOF) || len(text) == 0) {
			return nil, parsed, err
		}
		f.line++
		text = bytes.TrimRight(text, "\r\n")
	}
	if json.Unmarshal(text, &parsed) != nil { // a row that was changed may be no JSON any more
		parsed = ExportLine{}
	}
	return text, parsed, nil
}

func (f *fileChain) first(context.Context) (v1.AuditChain, error) {
	text, l, err := f.read()
	if err != nil || l.Chain == nil {
		return v1.AuditChain{}, failure.Usage("no_export", "the file is not an audit log export: the first line is not an export header")
	}
	if !isExported(text, ExportLine{Chain: l.Chain}) {
		return v1.AuditChain{}, f.uncovered(f.line, "has unexpected data in the export header")
	}
	return *l.Chain, nil
}

// fileRow is a line of an export that is no seal.
type fileRow struct {
	line int
	id   hcp.AuditID
	row  hcp.AuditRow
	// isWrapped: it stands in the form that is for rows that cannot stand as they are.
	isWrapped bool
}

func (f *fileChain) next(context.Context) (hcp.SealedAudit, error) {
	var rows []fileRow
	for {
		text, l, err := f.read()
		switch {
		case errors.Is(err, io.EOF) && len(rows) > 0:
			return hcp.SealedAudit{}, &failure.Error{Code: hcp.CodeVerificationFailed, Reason: "tail_cut", Exit: hcp.ExitFailed,
				Message: "the export ends at line " + strconv.Itoa(f.line) + " with rows that are not covered by a seal", Hint: "export the audit log again"}
		case err != nil:
			return hcp.SealedAudit{}, err
		case l.Row != nil:
			rows = append(rows, fileRow{line: f.line, id: l.Row.ID, row: l.Row.AuditRow, isWrapped: true})
		case l.Seal != nil:
			if !isExported(text, ExportLine{Seal: l.Seal}) {
				return hcp.SealedAudit{}, f.uncovered(f.line, "has unexpected data in its seal")
			}
			return f.matched(*l.Seal, rows)
		default:
			var r hcp.AuditRecord
			if json.Unmarshal(text, &r) != nil {
				r.ID = ""
			}
			rows = append(rows, fileRow{line: f.line, id: r.ID, row: hcp.AuditRow{Text: string(text)}})
		}
	}
}

// isExported reports whether a line says what was read from it and nothing else: who
// searches the file would find the rest.
func isExported(text []byte, l ExportLine) bool {
	want, err := json.Marshal(l)
	return err == nil && bytes.Equal(text, want)
}

// matched holds the lines against their seal, one for each mark and in its order. It
// ends at the first that is wrong: what was changed or is missing the verifier names
// then, and a line that no mark covers is named here.
func (f *fileChain) matched(s hcp.AuditSeal, rows []fileRow) (hcp.SealedAudit, error) {
	out := hcp.SealedAudit{Seal: s}
	for i, m := range s.Marks {
		if i == len(rows) {
			return out, nil
		}
		r := rows[i]
		isElsewhere := func(other fileRow) bool { return other.id == m.ID }
		switch {
		case r.isWrapped && !r.row.IsMissing && !r.row.IsTwisted && isLine(r.row.Text):
			return out, f.uncovered(r.line, "wraps a row that an export would write unwrapped")
		case r.id == m.ID:
		case slices.ContainsFunc(rows[i+1:], isElsewhere):
			return out, f.uncovered(r.line, "is not the row that its seal lists at this position")
		case slices.ContainsFunc(s.Marks[i+1:], func(other hcp.AuditMark) bool { return other.ID == r.id }):
			return out, nil // the row of this mark is missing
		}
		out.Rows = append(out.Rows, r.row)
		if r.row.IsTwisted || hcp.HashAudit(r.row.Text) != m.Hash {
			return out, nil
		}
	}
	if len(rows) > len(s.Marks) {
		return out, f.uncovered(rows[len(s.Marks)].line, "is not covered by a seal")
	}
	return out, nil
}

func (f *fileChain) uncovered(line int, why string) error {
	return tampered(hcp.AuditFault{Kind: "row_unsealed", Text: fmt.Sprintf("line %d of the export %s", line, why)})
}

// exportChain writes the log as lines.
func exportChain(ctx context.Context, w io.Writer, from chainReader) (rows int64, err error) {
	chain, err := from.first(ctx)
	if err != nil {
		return 0, err
	}
	chain.Items = []hcp.SealedAudit{}
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	if err := lines.Encode(ExportLine{Chain: &chain}); err != nil {
		return 0, err
	}
	for {
		s, err := from.next(ctx)
		if errors.Is(err, io.EOF) {
			return rows, out.Flush()
		}
		if err != nil {
			return rows, err
		}
		for i, row := range s.Rows {
			rows++
			if row.IsMissing || row.IsTwisted || !isLine(row.Text) {
				err = lines.Encode(ExportLine{Row: &ExportedRow{ID: s.Seal.Marks[i].ID, AuditRow: row}})
			} else {
				_, err = fmt.Fprintln(out, row.Text)
			}
			if err != nil {
				return rows, err
			}
		}
		if err := lines.Encode(ExportLine{Seal: &s.Seal}); err != nil {
			return rows, err
		}
	}
}

// isLine reports whether a row can stand in an export as it is stored.
func isLine(text string) bool {
	return json.Valid([]byte(text)) && !bytes.ContainsAny([]byte(text), "\r\n") && text != ""
}

func auditExport(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Export the audit log and its seals as JSON Lines (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "Export the whole audit log as JSON Lines: the rows exactly as stored, and the seals that cover them. Use audit verify --file to verify an export offline.",
		Example: command.Examples(command.Example("Export to a file", "audit export --file audit.jsonl"),
			command.Example("Find VM deletions with jq", "audit export | jq -c 'select(.action == \"vm.delete\")'")),
	}
	file := cmd.Flags().String("file", "", "write to this file, readable only by its owner (default: standard output)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		from := &serverChain{ops: o}
		if *file == "" {
			if _, err := exportChain(cmd.Context(), a.IO.Out, from); err != nil {
				return a.About("audit", "", "export").Failed(err)
			}
			return nil
		}
		f, err := os.OpenFile(a.ExpandHome(*file), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return failure.Usage("unwritable", "cannot write the export: %v", err)
		}
		rows, err := exportChain(cmd.Context(), f, from)
		if err = errors.Join(err, f.Close()); err != nil {
			return a.About("audit", "", "export").Failed(errors.Join(err, os.Remove(f.Name())))
		}
		a.Note("Exported %d rows to %s.", rows, *file)
		return nil
	}
	return cmd
}
