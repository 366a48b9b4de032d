package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

const (
	formatTable     = "table"
	formatWide      = "wide"
	formatJSON      = "json"
	formatJSONLines = "jsonl"
	formatYAML      = "yaml"
	formatName      = "name"
	formatCSV       = "csv"
	formatRawCSV    = "csv-raw"
	// These take an expression: -o jsonpath='{.items[*].name}'.
	formatJSONPath = "jsonpath"
	formatTemplate = "go-template"
	formatColumns  = "custom-columns"
	// formatJQ is --jq without -o: text is printed as it is.
	formatJQ = "jq"
)

// formats are what -o takes.
var formats = []string{formatTable, formatWide, formatJSON, formatJSONLines, formatYAML, formatName, formatCSV, formatRawCSV, formatJSONPath, formatTemplate, formatColumns}

// isForPeople reports whether the answer is laid out to be read, not parsed.
func (a *app) isForPeople() bool {
	return a.global.output == formatTable || a.global.output == formatWide
}

func (a *app) isCSV() bool { return a.global.output == formatCSV || a.global.output == formatRawCSV }

// isDocument reports whether the form shows the whole answer of the API, as it is or
// through an expression.
func (a *app) isDocument() bool {
	switch a.global.output {
	case formatJSON, formatYAML, formatJSONPath, formatTemplate, formatJQ:
		return true
	}
	return false
}

// listing says how a kind of thing is shown.
type listing[T any] struct {
	noun    string // "VMs", for the remark that there are none
	columns []column[T]
	// name is what the next command takes: printed by -o name.
	name func(T) string
}

// column of a table. cell gets the app for ages.
type column[T any] struct {
	head   string
	cell   func(*app, T) string
	isWide bool // only with -o wide
	spare  bool // left out on a screen that has no room for it
	room   int  // what values to come may need, in a table that goes on
	keep   bool // never shortened: it is pasted into the next command
	state  bool // a state word, may be coloured
	right  bool // numbers
}

// list is the answer of a list, in the API's shape.
type list[T any] struct {
	Items []T `json:"items"`
}

// showMany prints a list.
func showMany[T any](a *app, l listing[T], items []T) error {
	return showUntypedList(a, untypedListing(l), untypedItems(items))
}

func showUntypedList(a *app, l listing[any], items []any) error {
	l, items, err := choose(a, l, items)
	switch {
	case err != nil:
		return err
	case a.isDocument():
		return a.printDocument(list[any]{items})
	case len(items) == 0 && a.isForPeople():
		a.note("No %s found.", l.noun)
		return nil
	}
	return printItems(a, l, items)
}

// showOne prints one thing; a table of one line for people.
func showOne[T any](a *app, l listing[T], item T) error {
	return showUntypedItem(a, untypedListing(l), item)
}

func showUntypedItem(a *app, l listing[any], item any) error {
	if a.isDocument() {
		return a.printDocument(item)
	}
	l, items, err := choose(a, l, []any{item})
	if err != nil {
		return err
	}
	return printItems(a, l, items)
}

// printItems prints what has a line, or a few words, for each thing.
func printItems(a *app, l listing[any], items []any) error {
	switch a.global.output {
	case formatJSONLines:
		return printLines(a, items)
	case formatName:
		return printNames(a, l, items)
	case formatCSV, formatRawCSV:
		return printCSV(a, l, items, !a.global.noHeaders)
	case formatColumns:
		return printShapedColumns(a, items)
	}
	if a.isDescribing {
		return describeItems(a, items)
	}
	return newTable(a, l, false).print(items)
}

// showResults prints one thing as itself and several as a list: what a command
// with one or more names answers.
func showResults[T any](a *app, l listing[T], items []T, names int) error {
	return showUntypedResults(a, untypedListing(l), untypedItems(items), names)
}

func showUntypedResults(a *app, l listing[any], items []any, names int) error {
	if names == 1 && len(items) == 1 {
		return showUntypedItem(a, l, items[0])
	}
	if len(items) == 0 {
		return nil
	}
	return showUntypedList(a, l, items)
}

// printDocument prints one answer of the API in the form that was asked for.
func (a *app) printDocument(v any) error {
	switch a.global.output {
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
		return a.write(a.onScreen([]byte(text)))
	}
	return a.printJSON(v)
}

// queried is v, or what --jq makes of it: any number of values.
func (a *app) queried(v any) ([]any, error) {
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

func (a *app) printJSON(v any) error {
	if a.global.output == formatJSONLines || a.global.output == formatJQ {
		return a.printValues(v, "")
	}
	return a.printValues(v, "  ")
}

func (a *app) printValues(v any, indent string) error {
	values, err := a.queried(v)
	if err != nil {
		return err
	}
	var all bytes.Buffer
	for _, v := range values {
		if text, isText := v.(string); isText && a.global.output == formatJQ {
			all.WriteString(text + "\n")
			continue
		}
		b, err := encodeJSON(v, indent)
		if err != nil {
			return err
		}
		all.Write(b)
	}
	return a.write(a.onScreen(all.Bytes()))
}

func printLines(a *app, items []any) error {
	for _, it := range items {
		if err := a.printValues(it, ""); err != nil {
			return err
		}
	}
	return nil
}

func encodeJSON(v any, indent string) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	err := enc.Encode(v)
	return b.Bytes(), err
}

// printYAML goes by way of JSON, so that both have the same names and values.
func (a *app) printYAML(v any) error {
	text, err := a.yamlText(v)
	if err != nil {
		return err
	}
	return a.write(text)
}

func (a *app) yamlText(v any) ([]byte, error) {
	values, err := a.queried(v)
	if err != nil {
		return nil, err
	}
	texts := make([][]byte, len(values))
	for i, v := range values {
		b, err := encodeJSON(v, "")
		if err != nil {
			return nil, err
		}
		if texts[i], err = yamltext.FromJSON(b); err != nil {
			return nil, err
		}
	}
	return yamltext.Join(texts), nil
}

func printNames(a *app, l listing[any], items []any) error {
	var b bytes.Buffer
	for _, it := range items {
		b.WriteString(l.name(it) + "\n")
	}
	return a.write(b.Bytes())
}

// write sends the result to stdout; a reader that went away (head, less) is no failure.
func (a *app) write(b []byte) error {
	if _, err := a.io.Out.Write(b); err != nil && !isBrokenPipe(err) {
		return &failure{Code: "INTERNAL_ERROR", Reason: "stdout", Message: fmt.Sprintf("cannot write the output: %v", err),
			Hint: "the operation may have succeeded; check before you retry", Cause: err}
	}
	return nil
}

// describe prints lines of name and value, aligned.
func (a *app) describe(w io.Writer, pairs [][2]string) error {
	widest := 0
	for _, p := range pairs {
		widest = max(widest, displayWidth(p[0]))
	}
	var b bytes.Buffer
	for _, p := range pairs {
		if p[1] == "" {
			continue
		}
		fmt.Fprintf(&b, "%-*s  %s\n", widest+1, p[0]+":", printable(p[1]))
	}
	_, err := w.Write(b.Bytes())
	return err
}

// when is a time: an age in a table, wide or not, and RFC 3339 everywhere else.
func (a *app) when(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	if !a.isForPeople() {
		return t.UTC().Format(time.RFC3339)
	}
	return clock.Coarse(a.clock.Now().Sub(t))
}
