// Package yamlfile reads YAML, and JSON as a subset of it, for manifests and all configuration files. The library
// only parses. This package decides what the syntax means: scalars keep their spelling, aliases and merge keys are
// resolved within limits, and anything ambiguous is an *Error with its line. Start reading at Documents.
package yamlfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// The limits are documented in docs/reference/input-formats.md. The parser needs a few hundred times the size of a document in
// memory, and aliases can multiply a small one without bound.
const (
	maxDocuments    = 100_000
	maxDocumentSize = 1 << 20
	maxDepth        = 500
	maxValues       = 200_000  // In one document, with aliases expanded.
	maxExpandedSize = 64 << 20 // Of one file, with aliases expanded.
	valueOverhead   = 24       // What a value adds to the expanded size besides its text.
)

// Class says why a file was refused.
type Class int

const (
	// Invalid input is refused by other YAML readers too.
	Invalid Class = iota
	// Ambiguous input is valid YAML that is unlikely to mean what its writer intended.
	Ambiguous
	// OverLimit input is too large or too deep.
	OverLimit
)

// Error is a problem at a line of the file. Lines count from 1.
type Error struct {
	Line  int
	Cause string
	Class Class
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Cause) }

func errorf(class Class, line int, format string, args ...any) *Error {
	return &Error{Line: line, Cause: fmt.Sprintf(format, args...), Class: class}
}

func tooDeep(line int) *Error {
	return errorf(OverLimit, line, "the document has more than %d levels", maxDepth)
}

// Documents yields each document of a file that is not empty, or the reason why it cannot be read. It continues after
// a document that is invalid, and stops after one that exceeds a limit.
func Documents(raw []byte) iter.Seq2[*Node, *Error] {
	return func(yield func(*Node, *Error) bool) {
		text, err := textfile.Decode(raw)
		if at, failed := errors.AsType[*textfile.Error](err); failed {
			yield(nil, errorf(Invalid, at.Line, "%s", at.Cause))
			return
		}
		linesBefore, count, expanded, budget := 0, 0, 0, repairBudget
		for part := range split(versionDirective.ReplaceAllLiteralString(string(text), "")) {
			node, err := parse(part, linesBefore, &budget)
			if node != nil {
				expanded += node.size
			}
			if count++; count > maxDocuments {
				node, err = nil, errorf(OverLimit, linesBefore+1, "the file has more than %d documents", maxDocuments)
			} else if expanded > maxExpandedSize {
				node, err = nil, errorf(OverLimit, linesBefore+1, "the file is larger than %d MiB once its aliases are expanded", maxExpandedSize>>20)
			}
			isEmpty := err == nil && (node == nil || node.Kind == Null)
			if !isEmpty && !yield(node, err) || err != nil && err.Class == OverLimit {
				return
			}
			linesBefore += strings.Count(part, "\n")
		}
	}
}

// One reads a file that holds a single document. An empty file gives a Null node. The error is an *Error.
func One(raw []byte) (*Node, error) {
	first := &Node{Line: 1}
	for node, err := range Documents(raw) {
		switch {
		case err != nil:
			return nil, err
		case first.Kind != Null:
			return nil, errorf(Invalid, node.Line, "a second YAML document starts here, but the file may hold only one; remove the --- before it")
		}
		first = node
	}
	return first, nil
}

var (
	// The library refuses every version but 1.1, although this package applies the rules of 1.2.
	versionDirective = regexp.MustCompile(`(?m)^%YAML[ \t]+1\.[0-2][ \t]*(#.*)?$`)
	marker           = regexp.MustCompile(`^(---|\.\.\.)(\s|$)`)
)

// split cuts a text into its documents, so that each is limited and reported by itself. YAML allows a document marker
// at the start of a line in no other role. Consecutive JSON objects, as jq prints them, are documents too.
func split(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for strings.HasPrefix(strings.TrimLeft(text, " \t\n"), "{") {
			d := json.NewDecoder(strings.NewReader(text[:min(len(text), maxDocumentSize)]))
			if d.Decode(new(json.RawMessage)) != nil {
				break
			}
			object, rest := text[:d.InputOffset()], text[d.InputOffset():]
			if !strings.HasPrefix(strings.TrimLeft(rest, " \t\n"), "{") {
				break
			}
			if text = rest; !yield(object) {
				return
			}
		}
		start, at := 0, 0
		for line := range strings.Lines(text) {
			end := at
			if at += len(line); line[0] == '.' {
				end = at
			}
			if end > start && (line[0] == '-' || line[0] == '.') && marker.MatchString(line) {
				if !yield(text[start:end]) {
					return
				}
				start = end
			}
		}
		yield(text[start:])
	}
}

// parse reads one document, which follows linesBefore lines of its file.
func parse(text string, linesBefore int, budget *int) (*Node, *Error) {
	if len(text) > maxDocumentSize {
		return nil, errorf(OverLimit, linesBefore+1, "the document is larger than %d MiB", maxDocumentSize>>20)
	}
	// The parser builds a whole document before its values can be counted, and needs one of these characters for each.
	separators := 0
	for _, s := range []string{",", ":", "?", "[", "{", "- ", "-\t", "-\n"} {
		separators += strings.Count(text, s)
	}
	if separators > maxValues {
		return nil, errorf(OverLimit, linesBefore+1, "the document has more than %d values or separators", maxValues)
	}
	b := builder{linesBefore: linesBefore, anchored: map[*yaml.Node]*Node{}}
	masked, ok := b.masks.hide(text)
	if !ok {
		return nil, errorf(OverLimit, linesBefore+1, "the document has too many different escaped characters")
	}
	root, err := loadLeniently(masked, budget)
	switch {
	case err != nil:
		return nil, syntaxError(err, text, linesBefore)
	case root == nil:
		return nil, nil
	}
	return b.build(root)
}

// load parses one document. It returns nil for an empty one.
func load(text []byte) (*yaml.Node, error) {
	var document yaml.Node
	loader, err := yaml.NewLoader(bytes.NewReader(text), yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthValue(maxDepth))))
	if err == nil {
		err = loader.Load(&document)
	}
	if err == nil {
		err = loader.Load(new(yaml.Node))
	}
	switch {
	case err == nil:
		return nil, errors.New("text follows the document")
	case !errors.Is(err, io.EOF):
		return nil, err
	case len(document.Content) == 0:
		return nil, nil
	}
	return document.Content[0], nil
}

func syntaxError(err error, text string, linesBefore int) *Error {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return errorf(Invalid, linesBefore+1, "invalid YAML: unexpected text after the document")
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	line, began := min(max(e.Mark.Line, 1), len(lines)), e.ContextMark.Line
	cause := e.Message
	switch {
	case strings.HasPrefix(cause, "exceeded max depth"):
		return tooDeep(linesBefore + line)
	case strings.HasPrefix(cause, "unknown anchor"): // The parser quotes the name, which may be a password.
		cause = "unknown anchor; define it before its alias, or put a value that starts with * in quotes"
	case began > 0 && began < line && cause == "could not find expected ':'":
		line = began // The parser notices only on the next line.
	case began > 0 && began < line:
		cause += fmt.Sprintf(" %s that starts on line %d", e.ContextMsg, linesBefore+began)
	}
	if strings.HasPrefix(cause, "mapping values are not allowed") { // The parser has read the earlier line as plain text.
		for i := line - 1; i >= 0; i-- {
			if strings.Contains(lines[i], ":\u00a0") {
				line = i + 1
				break
			}
		}
	}
	switch source := lines[line-1]; {
	case strings.HasPrefix(strings.TrimLeft(source, " "), "\t"):
		cause = "the line is indented with a tab; use spaces"
	case strings.Contains(source, "\u00a0"):
		cause += "; " + noBreakSpace
	case strings.HasPrefix(source, "```"):
		cause = "the line is a Markdown code fence; remove it"
	}
	return errorf(Invalid, linesBefore+line, "invalid YAML: %s", cause)
}
