package reference

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// document is what the page shows of an OpenAPI document.
type document struct {
	Info       struct{ Title, Description string }
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]schema }
}

type operation struct {
	ID         string `json:"operationId"`
	Summary    string
	Tags       []string
	Parameters []struct {
		Name, In, Description string
		Required              bool
		Schema                schema
	}
	RequestBody *struct {
		Required bool
		Content  map[string]struct{ Schema schema }
	}
	Responses map[string]struct {
		Description string
		Content     map[string]struct{ Schema schema }
	}
	CLI    string `json:"x-hcpctl"`
	Action string `json:"x-action"`
}

type schema struct {
	Ref         string `json:"$ref"`
	Type        any    // a word, or a list of words
	Description string
	Format      string
	Enum        []string
	Required    []string
	Properties  map[string]schema
	Items       *schema
	OneOf       []schema
	More        json.RawMessage `json:"additionalProperties"` // false, or a schema
	Minimum     *float64
	Maximum     *float64
	MaxLength   *int
	MaxItems    *int
	Default     any
}

// Chapter is what one kind of caller uses.
type Chapter struct {
	Title string
	Nouns []Noun
}

// Noun has the calls about one kind of thing.
type Noun struct {
	Name, Anchor string
	Calls        []Call
}

// Call is one method of one path.
type Call struct {
	ID, Method, Path, Summary, CLI, Action string
	Parameters                             []Field // Path, query and headers
	Body                                   []Field
	Example                                string // a command line
	Answers                                []Answer
}

// Answer is what a call may be answered with.
type Answer struct {
	Status, Description string
	Shape               Type
}

// Field is a parameter, or a member of a shape.
type Field struct {
	Name, In, Description string
	Required              bool
	Type                  Type
}

// Type is a word, and the shape that it leads to if it has one.
type Type struct {
	Text, Shape string
	Words       []string // the only values
}

// Shape is an object that answers have.
type Shape struct {
	Name   string
	Fields []Field
}

var methods = []string{"get", "post", "put", "patch", "delete"}

func (d *document) chapters() []Chapter {
	chapters := []Chapter{{Title: "General"}, {Title: "Project API"}, {Title: "Operator API"}}
	nouns := map[string]*Noun{}
	place := map[string]int{}
	for _, path := range slices.SortedFunc(maps.Keys(d.Paths), func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")), cmp.Compare(a, b))
	}) {
		for _, method := range methods {
			op, has := d.Paths[path][method]
			if !has {
				continue
			}
			tag, chapter := op.Tags[0], 1
			switch {
			case strings.HasPrefix(path, "/v1/ops"):
				chapter = 2
			case !strings.HasPrefix(path, "/v1/projects/"): // one call each: together they are a noun
				tag, chapter = "authentication", 0
			}
			if nouns[tag] == nil {
				name := strings.NewReplacer("_", " ", "vms", "VMs").Replace(strings.TrimPrefix(tag, "ops "))
				nouns[tag], place[tag] = &Noun{Name: name, Anchor: strings.ReplaceAll(tag, " ", ".")}, chapter
			}
			nouns[tag].Calls = append(nouns[tag].Calls, d.call(op, method, path))
		}
	}
	first := []string{"jobs", "vms"} // what people come for
	for _, tag := range slices.SortedFunc(maps.Keys(nouns), func(a, b string) int {
		return cmp.Or(cmp.Compare(slices.Index(first, b), slices.Index(first, a)), cmp.Compare(a, b))
	}) {
		c := &chapters[place[tag]]
		c.Nouns = append(c.Nouns, *nouns[tag])
	}
	return chapters
}

func (d *document) call(op operation, method, path string) Call {
	c := Call{ID: op.ID, Method: strings.ToUpper(method), Path: path, Summary: op.Summary, CLI: op.CLI, Action: op.Action}
	for _, p := range op.Parameters {
		c.Parameters = append(c.Parameters, Field{Name: p.Name, In: p.In, Description: p.Description, Required: p.Required, Type: typeOf(p.Schema)})
	}
	var body schema
	if op.RequestBody != nil {
		body = d.resolve(op.RequestBody.Content["application/json"].Schema)
		c.Body = fieldsOf(body)
	}
	c.Example = d.commandLine(c, body, op.RequestBody != nil && op.RequestBody.Required)
	for _, status := range slices.Sorted(maps.Keys(op.Responses)) {
		r := op.Responses[status]
		a := Answer{Status: status, Description: r.Description}
		for _, kind := range slices.Sorted(maps.Keys(r.Content)) {
			a.Shape = typeOf(r.Content[kind].Schema)
		}
		if status == "default" {
			a.Status = "else"
		}
		c.Answers = append(c.Answers, a)
	}
	return c
}

// commandLine is the call for curl, with names in capitals where the caller's own belong.
func (d *document) commandLine(c Call, body schema, hasBody bool) string {
	line := "curl"
	if c.Action != "" {
		line += ` -H "Authorization: Bearer $HCP_TOKEN"`
	}
	if c.Method != "GET" && (c.Method != "POST" || !hasBody) {
		line += " -X " + c.Method
	}
	for _, p := range c.Parameters {
		if p.In == "header" && p.Required {
			line += fmt.Sprintf(` -H "%s: %s"`, p.Name, map[string]string{"Idempotency-Key": "$(uuidgen)", "If-Match": "*"}[p.Name])
		}
	}
	if hasBody {
		line += " \\\n  --json '" + d.example(body, 0) + "'"
	}
	path := c.Path
	for _, p := range c.Parameters {
		path = strings.ReplaceAll(path, "{"+p.Name+"}", strings.ToUpper(p.Name))
	}
	return line + " \\\n  \"$HCP_SERVER" + path + "\""
}

func (d *document) shapes() []Shape {
	var out []Shape
	for _, name := range slices.Sorted(maps.Keys(d.Components.Schemas)) {
		if fields := fieldsOf(d.Components.Schemas[name]); len(fields) > 0 {
			out = append(out, Shape{Name: name, Fields: fields})
		}
	}
	return out
}

func (d *document) resolve(s schema) schema {
	if s.Ref != "" {
		return d.Components.Schemas[shapeName(s.Ref)]
	}
	return s
}

func shapeName(ref string) string { return ref[strings.LastIndex(ref, "/")+1:] }

// fieldsOf lists what is required first.
func fieldsOf(s schema) []Field {
	var out []Field
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		p := s.Properties[name]
		out = append(out, Field{Name: name, Description: p.Description, Required: slices.Contains(s.Required, name), Type: typeOf(p)})
	}
	slices.SortStableFunc(out, func(a, b Field) int {
		if a.Required == b.Required {
			return 0
		}
		if a.Required {
			return -1
		}
		return 1
	})
	return out
}

func typeOf(s schema) Type {
	if s.Ref != "" {
		name := shapeName(s.Ref)
		return Type{Text: name, Shape: name}
	}
	t := Type{Text: word(s.Type), Words: s.Enum}
	var values schema
	switch {
	case s.Items != nil:
		t = typeOf(*s.Items)
		t.Text = "list of " + t.Text
	case t.Text == "object" && json.Unmarshal(s.More, &values) == nil && (values.Type != nil || values.Ref != ""):
		t = typeOf(values)
		t.Text = "map of " + t.Text
	case s.Format == "date-time":
		t.Text = "time"
	case len(s.OneOf) > 0:
		t.Text = "one of several types"
	}
	switch {
	case s.Minimum != nil && s.Maximum != nil:
		t.Text += fmt.Sprintf(", %v to %v", *s.Minimum, *s.Maximum)
	case s.MaxLength != nil:
		t.Text += fmt.Sprintf(", at most %d characters", *s.MaxLength)
	case s.MaxItems != nil:
		t.Text += fmt.Sprintf(", at most %d", *s.MaxItems)
	}
	return t
}

func word(t any) string {
	if list, is := t.([]any); is && len(list) > 0 {
		t = list[0]
	}
	if s, is := t.(string); is {
		return s
	}
	return "anything"
}

// example is a body with what is required, the names of the fields standing for texts.
func (d *document) example(s schema, depth int) string {
	s = d.resolve(s)
	var parts []string
	switch {
	case len(s.Enum) > 0:
		return `"` + s.Enum[0] + `"`
	case word(s.Type) == "integer" || word(s.Type) == "number":
		return "1"
	case word(s.Type) == "boolean":
		return "true"
	case word(s.Type) == "array" && s.Items != nil && depth < 4:
		return "[" + d.example(*s.Items, depth+1) + "]"
	case word(s.Type) != "object" || depth == 4:
		return `"..."`
	}
	for _, f := range fieldsOf(s) {
		if !f.Required {
			continue
		}
		value := d.example(s.Properties[f.Name], depth+1)
		if value == `"..."` {
			value = `"` + strings.ToUpper(f.Name) + `"`
		}
		parts = append(parts, `"`+f.Name+`":`+value)
	}
	return "{" + strings.Join(parts, ",") + "}"
}
