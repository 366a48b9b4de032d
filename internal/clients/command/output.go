package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

const (
	FormatTable     = "table"
	FormatWide      = "wide"
	FormatJSON      = "json"
	FormatJSONLines = "jsonl"
	formatYAML      = "yaml"
	FormatName      = "name"
	formatCSV       = "csv"
	formatRawCSV    = "csv-raw"
	// These take an expression: -o jsonpath='{.items[*].name}'.
	formatJSONPath = "jsonpath"
	formatTemplate = "go-template"
	formatColumns  = "custom-columns"
	// formatJQ is --jq without -o: text is printed as it is.
	formatJQ = "jq"
)

// Formats are what -o takes.
var Formats = []string{FormatTable, FormatWide, FormatJSON, FormatJSONLines, formatYAML, FormatName, formatCSV, formatRawCSV,
	formatJSONPath, formatTemplate, formatColumns}

// IsForPeople reports whether the answer is laid out to be read, not parsed.
func (a *App) IsForPeople() bool {
	return a.Global.Output == FormatTable || a.Global.Output == FormatWide
}

func (a *App) IsCSV() bool { return a.Global.Output == formatCSV || a.Global.Output == formatRawCSV }

// IsDocument reports whether the form shows the whole answer of the API, as it is or
// through an expression.
func (a *App) IsDocument() bool {
	switch a.Global.Output {
	case FormatJSON, formatYAML, formatJSONPath, formatTemplate, formatJQ:
		return true
	}
	return false
}

// Listing says how a kind of thing is shown.
type Listing[T any] struct {
	Noun    string // "VMs", for the remark that there are none
	Columns []Column[T]
	// Name is what the next command takes: printed by -o name.
	Name func(T) string
	// Describe prints one item for describe. If it is nil, DescribeFields does.
	Describe func(*App, T) error
}

// Column of a table. cell gets the app for ages.
type Column[T any] struct {
	Head   string
	Cell   func(*App, T) string
	IsWide bool // only with -o wide
	spare  bool // left out on a screen that has no room for it
	room   int  // what values to come may need, in a table that goes on
	Keep   bool // never shortened: it is pasted into the next command
	State  bool // a state word, may be coloured
	Right  bool // numbers
	// Matters makes a wide column part of the usual table if it is true for one of the rows.
	Matters func(T) bool
}

// List is the answer of a list, in the API's shape.
type List[T any] struct {
	Items []T `json:"items"`
}

// ShowMany prints a list.
func ShowMany[T any](a *App, l Listing[T], items []T) error {
	return showUntypedList(a, untypedListing(l), UntypedItems(items))
}

func showUntypedList(a *App, l Listing[any], items []any) error {
	if g := a.gathering; g != nil {
		g.listing, g.items = l, items
		return nil
	}
	l, items, err := choose(a, l, items)
	switch {
	case err != nil:
		return err
	case a.IsDocument():
		return a.PrintDocument(List[any]{items})
	case len(items) == 0 && a.IsForPeople():
		a.Note("No %s found.", l.Noun)
		return nil
	}
	return printItems(a, l, items)
}

// ShowOne prints one thing; a table of one line for people.
func ShowOne[T any](a *App, l Listing[T], item T) error {
	return showUntypedItem(a, untypedListing(l), item)
}

func showUntypedItem(a *App, l Listing[any], item any) error {
	if a.IsDocument() {
		return a.PrintDocument(item)
	}
	l, items, err := choose(a, l, []any{item})
	if err != nil {
		return err
	}
	return printItems(a, l, items)
}

// printItems prints what has a line, or a few words, for each thing.
func printItems(a *App, l Listing[any], items []any) error {
	switch a.Global.Output {
	case FormatJSONLines:
		return PrintLines(a, items)
	case FormatName:
		return printNames(a, l, items)
	case formatCSV, formatRawCSV:
		return printCSV(a, l, items, !a.Global.noHeaders)
	case formatColumns:
		return printShapedColumns(a, items)
	}
	if a.IsDescribing {
		return describeEach(a, l, items)
	}
	return printWhole(a, l, items)
}

// showResults prints one thing as itself and several as a list: what a command
// with one or more names answers.
func showResults[T any](a *App, l Listing[T], items []T, names int) error {
	return showUntypedResults(a, untypedListing(l), UntypedItems(items), names)
}

func showUntypedResults(a *App, l Listing[any], items []any, names int) error {
	if names == 1 && len(items) == 1 {
		return showUntypedItem(a, l, items[0])
	}
	if len(items) == 0 {
		return nil
	}
	return showUntypedList(a, l, items)
}

// PrintDocument prints one answer of the API in the form that was asked for.
func (a *App) PrintDocument(v any) error {
	if g := a.gathering; g != nil {
		g.items = []any{v}
		return nil
	}
	switch a.Global.Output {
	case formatYAML:
		return a.printYAML(v)
	case formatJSONPath, formatTemplate:
		document, err := generic(v)
		if err != nil {
			return err
		}
		text, err := a.shape.text(document)
		if err != nil {
			return shapeFailed(err)
		}
		if text != "" && !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		return a.Write(a.onScreen([]byte(text)))
	}
	return a.PrintJSON(v)
}

// queried is v, or what --jq makes of it: any number of values.
func (a *App) queried(v any) ([]any, error) {
	if a.shape.query == nil {
		return []any{v}, nil
	}
	document, err := generic(v)
	if err != nil {
		return nil, err
	}
	results, err := runJQ(a.shape.query, document)
	if err != nil {
		return nil, shapeFailed(err)
	}
	return results, nil
}

func (a *App) PrintJSON(v any) error {
	if a.Global.Output == FormatJSONLines || a.Global.Output == formatJQ {
		return a.printValues(v, "")
	}
	return a.printValues(v, "  ")
}

func (a *App) printValues(v any, indent string) error {
	values, err := a.queried(v)
	if err != nil {
		return err
	}
	var all bytes.Buffer
	for _, v := range values {
		if text, isText := v.(string); isText && a.Global.Output == formatJQ {
			all.WriteString(text + "\n")
			continue
		}
		b, err := EncodeJSON(v, indent)
		if err != nil {
			return err
		}
		all.Write(b)
	}
	return a.Write(a.onScreen(all.Bytes()))
}

func PrintLines(a *App, items []any) error {
	for _, it := range items {
		if err := a.printValues(it, ""); err != nil {
			return err
		}
	}
	return nil
}

func EncodeJSON(v any, indent string) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// printYAML goes by way of JSON, so that both have the same names and values.
func (a *App) printYAML(v any) error {
	text, err := a.yamlText(v)
	if err != nil {
		return err
	}
	return a.Write(text)
}

func (a *App) yamlText(v any) ([]byte, error) {
	values, err := a.queried(v)
	if err != nil {
		return nil, err
	}
	texts := make([][]byte, len(values))
	for i, v := range values {
		b, err := EncodeJSON(v, "")
		if err != nil {
			return nil, err
		}
		if texts[i], err = yamltext.FromJSON(b); err != nil {
			return nil, err
		}
	}
	return yamltext.Join(texts), nil
}

func printNames(a *App, l Listing[any], items []any) error {
	var b bytes.Buffer
	for _, it := range items {
		b.WriteString(l.Name(it) + "\n")
	}
	return a.Write(b.Bytes())
}

// Write sends the result to stdout; a reader that went away (head, less) is no failure.
func (a *App) Write(b []byte) error {
	if _, err := a.IO.Out.Write(b); err != nil && !IsBrokenPipe(err) {
		return &failure.Error{Code: "INTERNAL_ERROR", Reason: "stdout", Message: fmt.Sprintf("cannot write the output: %v", err),
			Hint: "the operation may have succeeded; check before you retry", Cause: err}
	}
	return nil
}

// Describe prints lines of name and value, aligned.
func (a *App) Describe(w io.Writer, pairs [][2]string) error {
	widest := 0
	for _, p := range pairs {
		widest = max(widest, display.Width(p[0]))
	}
	var b bytes.Buffer
	for _, p := range pairs {
		if p[1] == "" {
			continue
		}
		fmt.Fprintf(&b, "%-*s  %s\n", widest+1, p[0]+":", display.Printable(p[1]))
	}
	_, err := w.Write(b.Bytes())
	return err
}

// When is a time: an age in a table, wide or not, and RFC 3339 everywhere else.
func (a *App) When(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	if !a.IsForPeople() {
		return t.UTC().Format(time.RFC3339)
	}
	return clock.Coarse(a.Clock.Now().Sub(t))
}

// PrintRaw prints what is JSON in the asked form, and any other body as it is.
func (a *App) PrintRaw(body []byte) error {
	isJSON := json.Valid(body)
	switch {
	case !isJSON && !a.IsForPeople():
		return &failure.Error{
			Code:    "INTERNAL_ERROR",
			Reason:  reasonBadAnswer,
			Message: "the response is not JSON",
			Try:     a.CommandLine("query", "/v1/version"),
		}
	case !isJSON:
		return a.Write(a.onScreen(body))
	case a.IsDocument() || a.IsForPeople():
		return a.PrintDocument(json.RawMessage(bytes.TrimSpace(body))) // the fields in the server's order
	case a.Global.Output != FormatJSONLines && a.Global.Output != formatColumns:
		return failure.Usage("invalid_flag", "query does not support -o %s; use json, jsonl, yaml, jsonpath, go-template or custom-columns",
			a.Global.Output)
	}
	var page struct{ Items []json.RawMessage }
	if json.Unmarshal(body, &page) != nil || page.Items == nil {
		page.Items = []json.RawMessage{body}
	}
	return printItems(a, Listing[any]{}, UntypedItems(page.Items))
}

func (a *App) WhenIfSet(t *time.Time) string {
	if t == nil {
		return ""
	}
	return a.When(*t)
}
