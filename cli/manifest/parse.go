package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/internal/spelling"
)

// Document is one document of a file.
type Document struct {
	Kind string
	Meta Metadata
	Spec any // *VM, *Volume and so on, by the kind
	File string
	Line int // where it begins, from 1
	// ID is of what an export found; it is not written.
	ID string
	// Edit is of the text of a VM that is changed by hand; it is not written.
	Edit *Edit
	// EmptyScopes lists the fields that say where a change goes and that the file sets to "".
	EmptyScopes []string
}

// Is reports whether a reference of a command line is to it: its name, id or LRN.
func (d Document) Is(ref string) bool { return ref != "" && refers(ref, d.ID, d.Meta.Name) }

// String is what a person calls it: "VM web-1".
func (d Document) String() string {
	switch spec := d.Spec.(type) {
	case *Volume:
		return "Volume " + d.Meta.Name + " of " + spec.VM
	case *RoleBinding:
		return "RoleBinding " + d.Meta.Name + " as " + spec.Role
	}
	return d.Kind + " " + d.Meta.Name
}

// At is where it stands: "web.yaml:12".
func (d Document) At() string {
	if d.File == "" {
		return ""
	}
	return d.File + ":" + strconv.Itoa(d.Line)
}

// Problem is something wrong in a file.
type Problem struct {
	File string
	Line int
	Text string
}

func (p Problem) String() string { return p.File + ":" + strconv.Itoa(p.Line) + ": " + p.Text }

// mostNodes bounds how large a document gets when its aliases are replaced by what they
// stand for: a few lines can else fill any memory.
const mostNodes = 200_000

// Parse reads all documents of a text. With a problem there are no documents to trust:
// nothing may be done with the rest.
func Parse(file string, text []byte) (docs []Document, problems []Problem) {
	line := 0 // lines before the part
	for _, part := range parts(string(text)) {
		found, wrong := parsePart(file, part)
		for _, d := range found {
			d.Line += line
			docs = append(docs, d)
		}
		for _, p := range wrong {
			p.Line += line
			problems = append(problems, p)
		}
		line += strings.Count(part, "\n")
	}
	return docs, problems
}

// parts cuts a text before each marker of a document. The parser, given all at once, ends
// at a document that is empty and says nothing of those behind it.
func parts(text string) []string {
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) // YAML treats all three as one line break.
	list, begin, at := []string{}, 0, 0
	for line := range strings.Lines(text) {
		if rest, isMarker := strings.CutPrefix(line, "---"); isMarker && strings.TrimLeft(rest, " \t\r\n") != rest && at > begin {
			list, begin = append(list, text[begin:at]), at
		}
		at += len(line)
	}
	return append(list, text[begin:])
}

// deepest is how many levels a document may have. The parser's memory grows with their square.
const deepest = 500

// tooDeep is the line where a text opens more levels than that, 0 when nowhere.
func tooDeep(text string) int {
	depth, at := 0, 0
	for line := range strings.Lines(text) {
		at++
		depth += strings.Count(line, "[") + strings.Count(line, "{") - strings.Count(line, "]") - strings.Count(line, "}")
		if dashes := len(line) - len(strings.TrimLeft(line, "- \t")); depth > deepest || strings.Count(line[:dashes], "-") > deepest {
			return at
		}
	}
	return 0
}

func parsePart(file, text string) (docs []Document, problems []Problem) {
	if line := tooDeep(text); line > 0 {
		return nil, []Problem{{file, line, fmt.Sprintf("the document has more than %d levels", deepest)}}
	}
	tree, err := parser.ParseBytes([]byte(text), 0)
	if err != nil {
		return nil, []Problem{problemOf(file, 1, err)}
	}
	for _, part := range tree.Docs {
		if part.Body == nil || part.Body.Type() == ast.NullType || part.Body.Type() == ast.CommentType {
			continue // nothing but comments
		}
		doc, found := parseOne(file, part.Body)
		if problems = append(problems, found...); len(found) == 0 {
			docs = append(docs, doc)
		}
	}
	return docs, problems
}

func problemOf(file string, line int, err error) Problem {
	if at, ok := errors.AsType[yaml.Error](err); ok {
		if t := at.GetToken(); t != nil && t.Position != nil {
			line = t.Position.Line
		}
		return Problem{file, line, "this is no valid YAML: " + at.GetMessage()}
	}
	return Problem{file, line, "this is no valid YAML: " + err.Error()}
}

func parseOne(file string, body ast.Node) (Document, []Problem) {
	line := lineOf(body)
	d := Document{File: file, Line: line}
	if (&sizer{known: map[string]int{}}).of(body) > mostNodes {
		return d, []Problem{{file, line, fmt.Sprintf("the document has more than %d values once its aliases are replaced", mostNodes)}}
	}
	var loose any
	if err := yaml.NodeToValue(body, &loose); err != nil {
		return d, []Problem{problemOf(file, line, err)}
	}
	raw, err := json.Marshal(loose)
	if err != nil {
		return d, []Problem{{file, line, "the document has a value that is neither text, number, list nor mapping"}}
	}
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	var value any
	if err := dec.Decode(&value); err != nil {
		return d, []Problem{problemOf(file, line, err)}
	}
	var problems []Problem
	for _, f := range faultsOf(value) {
		text, node, line := f.text, ast.Node(nil), 0
		if node, line = locate(body, f.path); f.isUnquoted {
			switch node.(type) {
			case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
				text = node.GetToken().Value // 1.10, not 1.1
			}
			text += " is no text; write it in quotes: " + strconv.Quote(text)
		}
		if len(f.path) > 0 {
			text = strings.Join(f.path, ".") + ": " + text
		}
		problems = append(problems, Problem{file, line, text})
	}
	if len(problems) > 0 {
		return d, problems
	}
	if err := d.fill(raw); err != nil {
		return d, []Problem{{file, line, hcp.AsError(err).Message}}
	}
	d.EmptyScopes = emptyScopes(value)
	return d, nil
}

// emptyScopes finds the empty scope fields of a document that matches its schema.
func emptyScopes(document any) (fields []string) {
	top, _ := document.(map[string]any)
	metadata, _ := top["metadata"].(map[string]any)
	for _, name := range []string{"project", "server"} {
		if metadata[name] == "" {
			fields = append(fields, "metadata."+name)
		}
	}
	return fields
}

// faultsOf checks a document by the schema of the kind that it names.
func faultsOf(value any) []fault {
	m, ok := value.(map[string]any)
	if !ok {
		return []fault{{text: "a document is a mapping with apiVersion, kind, metadata and spec"}}
	}
	if v, there := m["apiVersion"]; there && v != Version {
		return []fault{{path: []string{"apiVersion"}, text: fmt.Sprintf("it is %s, not %s", Version, show(v))}}
	}
	name, isText := m["kind"].(string)
	if !isText {
		return []fault{{text: "kind is missing; there are " + strings.Join(Kinds(), ", ") + "; hcpctl export writes such documents, get -o yaml does not"}}
	}
	s, known := SchemaOf(name)
	if !known {
		text := fmt.Sprintf("there is no kind %s", show(name))
		for _, k := range Kinds() {
			if strings.EqualFold(k, name) || spelling.Nearest(name, []string{k}, 2) != "" {
				return []fault{{path: []string{"kind"}, text: text + "; did you mean " + k + "?"}}
			}
		}
		return []fault{{path: []string{"kind"}, text: text + "; there are " + strings.Join(Kinds(), ", ")}}
	}
	return s.check(nil, value)
}

// fill takes a document that was checked.
func (d *Document) fill(raw []byte) error {
	var form struct {
		Kind     string          `json:"kind"`
		Metadata Metadata        `json:"metadata"`
		Spec     json.RawMessage `json:"spec"`
	}
	if err := json.Unmarshal(raw, &form); err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_document", "the document cannot be read: %v", err)
	}
	k, _ := kindNamed(form.Kind)
	d.Kind, d.Meta, d.Spec = form.Kind, form.Metadata, k.spec()
	if form.Spec != nil {
		if err := json.Unmarshal(form.Spec, d.Spec); err != nil {
			return hcp.Errorf(hcp.CodeInvalidRequest, "bad_document", "the document cannot be read: %v", err)
		}
	}
	if err := d.canonicalize(); err != nil {
		return err
	}
	switch spec := d.Spec.(type) {
	case *RoleBinding:
		return hcp.CheckSubject(d.Meta.Name)
	case *Quota:
		if spec.Scope == hcp.QuotaUser {
			return nil // project/subject
		}
	}
	d.Meta.Name = norm.NFC.String(d.Meta.Name) // as the server keeps it
	return hcp.CheckName(d.Meta.Name)
}
