package manifest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/spelling"
	"github.com/lotuscloud/hcp/internal/text/yamlfile"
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
	// Warning says what an export could not put into the document; it is not written.
	Warning string
}

// Is reports whether a reference of a command line is to it: its name, id or LRN.
func (d Document) Is(ref string) bool {
	return ref != "" && (refers(ref, d.ID, d.Meta.Name) || ref == d.identity())
}

// String is what a person calls it: "VM web-1".
func (d Document) String() string {
	switch spec := d.Spec.(type) {
	case *Volume:
		return "Volume " + d.Meta.Name + " of " + spec.VM
	case *Resource:
		if field, _, isScoped := spec.Scope(); isScoped {
			return fmt.Sprint(d.Kind, " ", d.Meta.Name, " of ", spec.Fields[field])
		}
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

// maxProblems is how many problems of one file are reported.
const maxProblems = 100

// Parse reads all documents of a text. With a problem there are no documents to trust:
// nothing may be done with the rest.
func (r Registry) Parse(file string, text []byte) (docs []Document, problems []Problem) {
	r = r.orDefault()
	for node, err := range yamlfile.Documents(text) {
		var bodies []*yamlfile.Node
		switch {
		case err != nil:
			problems = append(problems, Problem{file, err.Line, err.Cause})
		case len(node.Items) > 0 && node.Items[0].Kind == yamlfile.Map: // A JSON array of documents.
			bodies = node.Items
		default:
			bodies = []*yamlfile.Node{node}
		}
		for i := 0; i < len(bodies) && len(problems) < maxProblems; i++ {
			doc, found := r.parseOne(file, bodies[i])
			if problems = append(problems, found...); len(found) == 0 {
				docs = append(docs, doc)
			}
		}
		if len(problems) >= maxProblems {
			return docs, problems[:maxProblems]
		}
	}
	return docs, problems
}

func (r Registry) parseOne(file string, body *yamlfile.Node) (Document, []Problem) {
	d := Document{File: file, Line: body.Line}
	var schema *Schema
	if kind, ok := body.Field("kind"); ok {
		schema, _ = r.SchemaOf(kind.Value.Text)
	}
	value := valueOf(body, "", schema)
	faults := r.faultsOf(value, schema)
	if len(faults) == 0 {
		if err := d.fill(r, value); err != nil {
			return d, []Problem{{file, d.Line, hcp.AsError(err).Message}}
		}
		d.EmptyScopes = emptyScopes(value)
		switch spec := d.Spec.(type) {
		case *VM:
			faults = spec.readSSHKeys()
		case *Resource:
			faults = spec.privateKeys()
		}
	}
	var problems []Problem
	for _, f := range faults[:min(len(faults), maxProblems)] {
		text := f.text
		node, line := locate(body, f.path)
		if f.isUnquoted {
			text = fmt.Sprintf("expected a string, got %s; write it in quotes: %q", node.Kind, node.Text)
		}
		if len(f.path) > 0 {
			text = strings.Join(f.path, ".") + ": " + text
		}
		problems = append(problems, Problem{file, line, text})
	}
	return d, problems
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
func (r Registry) faultsOf(value any, s *Schema) []fault {
	m, ok := value.(map[string]any)
	if !ok {
		return []fault{{text: "expected a map with apiVersion, kind, metadata and spec"}}
	}
	if v, there := m["apiVersion"]; there && v != Version {
		return []fault{{path: []string{"apiVersion"}, text: fmt.Sprintf("expected %s, got %s", Version, show(v))}}
	}
	name, isText := m["kind"].(string)
	if !isText {
		return []fault{{text: "kind is missing; the kinds are " + strings.Join(r.Kinds(), ", ") + "; hcpctl export writes manifests, but get -o yaml does not"}}
	}
	if s == nil {
		text := fmt.Sprintf("unknown kind %s", show(name))
		kinds := r.Kinds()
		near := spelling.Nearest(name, kinds, 2)
		if i := slices.IndexFunc(kinds, func(k string) bool { return strings.EqualFold(k, name) }); i >= 0 {
			near = kinds[i]
		}
		if near != "" {
			return []fault{{path: []string{"kind"}, text: text + "; did you mean " + near + "?"}}
		}
		return []fault{{path: []string{"kind"}, text: text + "; the kinds are " + strings.Join(kinds, ", ")}}
	}
	return s.check(nil, value)
}

// fill takes a document that was checked.
func (d *Document) fill(r Registry, value any) error {
	var form struct {
		Kind     string          `json:"kind"`
		Metadata Metadata        `json:"metadata"`
		Spec     json.RawMessage `json:"spec"`
	}
	raw, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(raw, &form)
	}
	if err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_document", "the document cannot be read: %v", err)
	}
	k, _ := kindNamed(r.kinds(), form.Kind)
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
	if spec, isRegistered := d.Spec.(*Resource); isRegistered {
		if err := d.unqualify(spec); err != nil {
			return err
		}
	}
	return hcp.CheckName(d.Meta.Name)
}
