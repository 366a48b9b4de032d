package inspect

import (
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// codeView is a code of the catalogue as `explain error` shows it.
type codeView struct {
	Code      hcp.Code     `json:"code"`
	Title     string       `json:"title"`
	Hint      string       `json:"hint"`
	Status    int          `json:"status,omitempty"`
	Retryable bool         `json:"retryable"`
	Audience  hcp.Audience `json:"audience"`
	ExitCode  int          `json:"exit_code"`
}

func viewOfCode(e hcp.CatalogueEntry) codeView {
	return codeView{e.Code, e.Title, e.Hint, e.Status, e.Retryable, e.Audience, e.Exit}
}

var codeListing = command.Listing[codeView]{
	Noun: "codes", Name: func(c codeView) string { return string(c.Code) },
	Columns: []command.Column[codeView]{
		{Head: "CODE", Keep: true, Cell: func(_ *command.App, c codeView) string { return string(c.Code) }},
		{Head: "EXIT", Right: true, Keep: true, Cell: func(_ *command.App, c codeView) string { return strconv.Itoa(c.ExitCode) }},
		{Head: "HTTP", Right: true, Keep: true, Cell: func(_ *command.App, c codeView) string {
			if c.Status == 0 {
				return ""
			}
			return strconv.Itoa(c.Status)
		}},
		{Head: "MEANING", Cell: func(_ *command.App, c codeView) string { return c.Title }},
		{Head: "RETRYABLE", IsWide: true, Cell: func(_ *command.App, c codeView) string { return display.YesNo(c.Retryable) }},
		{Head: "HINT", IsWide: true, Cell: func(_ *command.App, c codeView) string { return c.Hint }},
	},
}

// explainError shows one code, or all of them.
func explainError(a *command.App, args []string) error {
	codes := allCodes()
	if len(args) == 0 {
		return command.ShowMany(a, codeListing, codes)
	}
	want := hcp.Code(strings.ToUpper(strings.ReplaceAll(args[0], "-", "_")))
	var names []string
	for _, c := range codes {
		if c.Code == want {
			return command.ShowDetails(a, codeListing, c, codeDetails(c))
		}
		names = append(names, string(c.Code))
	}
	f := &failure.Error{Code: hcp.CodeNotFound, Reason: "no_code", Message: "unknown error code " + string(want), Try: "hcpctl explain error"}
	if near := command.SuggestWord(string(want), names); near != "" {
		f.Message += "; did you mean " + near + "?"
		f.Try += " " + near
	}
	return f
}

func allCodes() []codeView {
	var codes []codeView
	for _, e := range append(hcp.Catalogue(), failure.LocalCatalogue...) {
		codes = append(codes, viewOfCode(e))
	}
	return codes
}

func codeDetails(c codeView) [][2]string {
	who := "you"
	if c.Audience == hcp.AudienceOperator {
		who = "the operator"
	}
	d := [][2]string{{"Code", string(c.Code)}, {"Meaning", c.Title}, {"Hint", c.Hint}, {"Who can act", who},
		{"Retryable", display.YesNo(c.Retryable)}, {"Exit code", strconv.Itoa(c.ExitCode)}}
	if c.Status != 0 {
		d = append(d, [2]string{"HTTP status", strconv.Itoa(c.Status)})
	}
	return d
}
