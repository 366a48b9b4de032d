package event

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// chainVerdict is what audit verify answers when nothing is wrong.
type chainVerdict struct {
	OK        bool          `json:"ok"`
	Rows      int64         `json:"rows"`
	Unsealed  int64         `json:"unsealed"`
	PublicKey string        `json:"public_key"`
	Last      hcp.AuditHead `json:"last"`
	Cut       *hcp.AuditCut `json:"cut,omitempty"`
}

func auditVerify(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify", Short: "Check the audit log for tampering", Args: a.WantArgs(0, 0, ""),
		Long: "Verify the audit log's hash chain and compare every row with its seal. Verification runs in hcpctl, not on the server. If it fails, the command reports the first bad row and exits with code 1.\n\nChain heads that " +
			"are stored separately (audit-heads.jsonl in each node's data directory, or copies of it) also reveal a log that was truncated or rewritten. Pass them with --heads.",
		Example: command.Examples(command.Example("Verify the server's audit log (operators)", "audit verify"),
			command.Example("Verify an export offline", "audit verify --file audit.jsonl --heads audit-heads.jsonl")),
	}
	file := cmd.Flags().String("file", "", "verify this export instead of the server's log")
	headFiles := cmd.Flags().StringArray("heads", nil, "file of chain heads stored separately from the log (repeatable)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		heads, err := readHeads(a, *headFiles)
		if err != nil {
			return err
		}
		if *file != "" {
			f, err := command.OpenFile(a.ExpandHome(*file))
			if err != nil {
				return failure.Usage("unreadable", "cannot read the export: %v", err)
			}
			defer f.Close()
			if err := verifyChain(cmd.Context(), a, &fileChain{lines: bufio.NewReaderSize(textfile.NewReader(f), 1<<20)}, heads); err != nil {
				return err
			}
			if len(heads) == 0 {
				a.Note("This only proves that the rows match the key named in the file, up to its last seal. Pass --heads to also prove that the " +
					"key belongs to your log and that the log was not truncated.")
			}
			return nil
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		return verifyChain(cmd.Context(), a, &serverChain{ops: o}, heads)
	}
	return cmd
}

// readHeads keeps the newest of each file: it vouches for all before it.
func readHeads(a *command.App, files []string) (heads []hcp.AuditHead, err error) {
	for _, name := range files {
		last, err := lastHead(a, name)
		if err != nil {
			return nil, failure.Usage("unreadable", "cannot read the heads file: %v", err)
		}
		if last.N == 0 {
			return nil, failure.Usage("no_heads", "%s contains no audit log head", name)
		}
		heads = append(heads, last)
	}
	return heads, nil
}

// lastHead reads line by line: such a file grows for years.
func lastHead(a *command.App, name string) (last hcp.AuditHead, err error) {
	from := a.IO.In
	if name != "-" {
		f, err := command.OpenFile(a.ExpandHome(name))
		if err != nil {
			return last, err
		}
		defer f.Close()
		from = f
	}
	lines := bufio.NewScanner(textfile.NewReader(from))
	for lines.Scan() {
		var h hcp.AuditHead
		if json.Unmarshal(lines.Bytes(), &h) == nil && h.N > last.N {
			last = h
		}
	}
	return last, lines.Err()
}

func verifyChain(ctx context.Context, a *command.App, from chainReader, heads []hcp.AuditHead) error {
	chain, err := from.first(ctx)
	if err != nil {
		return a.About("audit", "", "verify").Failed(err)
	}
	v, bad := hcp.NewAuditVerifier(chain.PublicKey, chain.Cut, heads)
	for bad == nil {
		s, err := from.next(ctx)
		if errors.Is(err, io.EOF) {
			bad = v.End()
			break
		}
		if err != nil {
			return a.About("audit", "", "verify").Failed(err)
		}
		bad = v.Next(s)
	}
	if bad == nil && chain.Strays > 0 {
		bad = &hcp.AuditFault{Kind: "row_unsealed", Text: fmt.Sprintf("the log contains %d rows that HCP did not write", chain.Strays)}
	}
	if bad == nil && chain.Spoiled > 0 {
		bad = &hcp.AuditFault{Kind: "note_changed", Text: fmt.Sprintf("%d records of rows waiting to be sealed were modified outside HCP", chain.Spoiled)}
	}
	if bad == nil && chain.WaitingSince != nil {
		bad = &hcp.AuditFault{
			Kind: "not_sealed",
			Text: fmt.Sprintf("%d rows are waiting to be sealed, and no seal has been created since %s", chain.Unsealed,
				display.RFC3339(*chain.WaitingSince)),
		}
	}
	if bad != nil {
		return tampered(*bad)
	}
	out := chainVerdict{OK: true, Rows: v.Rows, Unsealed: chain.Unsealed, PublicKey: chain.PublicKey, Last: v.Last(), Cut: chain.Cut}
	if !a.IsForPeople() {
		return a.PrintDocument(out)
	}
	text := fmt.Sprintf("%d rows verified", out.Rows)
	if out.Last.N > 0 {
		text += fmt.Sprintf("; the last seal is number %d, created %s", out.Last.N, display.RFC3339(out.Last.Time))
	}
	if out.Cut != nil {
		text += fmt.Sprintf("; rows before %s were removed by the retention policy", display.RFC3339(out.Cut.Before))
	}
	return a.Write([]byte(text + "\n"))
}

func tampered(bad hcp.AuditFault) *failure.Error {
	details := map[string]any{"kind": bad.Kind, "seal": bad.Seal}
	if bad.Row != "" {
		details["row"], details["time"] = bad.Row, bad.Time
	}
	return &failure.Error{Code: hcp.CodeVerificationFailed, Reason: bad.Kind, Exit: hcp.ExitFailed, Details: details,
		Message: "the audit log has been modified: " + bad.Text, Hint: "compare it with a backup or an earlier export"}
}
