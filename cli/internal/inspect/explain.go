package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) explainCommand() *cobra.Command {
	return &cobra.Command{
		Use: "explain WORD...", Short: "Explain a field, command or error code (works offline)", Args: a.wantArgs(1, 3, "field, command or code"),
		Long: "Explain a resource field (vm.flavor.vcpus), a manifest field (vm.spec), the API request that a command sends (vm create), or an error code (error NO_CAPACITY; " +
			"error alone lists all codes). The documentation is built into hcpctl, so no server is needed.",
		Example: examples(example{"List the fields of a VM", "explain vm"}, example{"Explain one field", "explain vm.addresses.ip"},
			example{"Show the HTTP request that a command sends", "explain vm create"}, example{"Explain an error code and its exit code", "explain error NO_CAPACITY"}),
		ValidArgsFunction: a.completeExplain,
		RunE: func(_ *cobra.Command, args []string) error {
			if args[0] == "error" {
				return a.explainError(args[1:])
			}
			d, err := a.apiDocument()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return a.explainField(d, args[0])
			}
			return a.explainRequest(d, strings.Join(args, " "))
		},
	}
}

// fieldView is one field as `explain vm` shows it.
type fieldView struct {
	Name        string   `json:"name"`
	Type        string   `json:"type"`
	Required    bool     `json:"required,omitempty"`
	Values      []string `json:"values,omitempty"`
	Description string   `json:"description,omitempty"`
}

var fieldListing = listing[fieldView]{
	noun: "fields", name: func(f fieldView) string { return f.Name },
	columns: []column[fieldView]{
		{head: "FIELD", keep: true, cell: func(_ *app, f fieldView) string { return f.Name }},
		{head: "TYPE", keep: true, cell: func(_ *app, f fieldView) string { return f.Type }},
		{head: "MEANING", cell: func(_ *app, f fieldView) string { return f.meaning() }},
	},
}

func (f fieldView) meaning() string {
	text := f.Description
	if len(f.Values) > 0 {
		text = strings.TrimPrefix(text+"; one of "+strings.Join(f.Values, ", "), "; ")
	}
	if f.Required {
		text = strings.TrimSuffix("required; "+text, "; ")
	}
	return text
}

func (d *apiDocument) field(name string, s *apiSchema, isRequired bool) fieldView {
	s = d.resolve(s)
	return fieldView{Name: name, Type: d.kind(s), Required: isRequired, Values: s.Enum, Description: s.Description}
}

// fields are those of an object, below the given path.
func (d *apiDocument) fields(path string, s *apiSchema) (views []fieldView) {
	if s = d.inner(s); s == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		views = append(views, d.field(path+name, s.Properties[name], slices.Contains(s.Required, name)))
	}
	return views
}

// explainField follows a path such as vm.flavor.vcpus from its noun on.
func (a *app) explainField(d *apiDocument, path string) error {
	words := strings.Split(path, ".")
	if len(words) > 1 && (words[1] == "spec" || words[1] == "metadata") {
		return a.showSchema(path)
	}
	at := d.thing(words[0])
	if at == nil {
		return a.nothingToExplain(words[0], d.nouns())
	}
	self := fieldView{}
	for i, word := range words[1:] {
		within := d.inner(at)
		next := within.Properties[word]
		if next == nil {
			above := strings.Join(words[:i+1], ".")
			f := a.nothingToExplain(path, slices.Sorted(maps.Keys(within.Properties)), word)
			f.Try = "hcpctl explain " + above
			return f
		}
		self, at = d.field(path, next, false), next
	}
	below := d.fields(path+".", at)
	if len(below) == 0 {
		return showDetails(a, fieldListing, self, [][2]string{{"Field", self.Name}, {"Type", self.Type}, {"Description", self.meaning()}})
	}
	return showMany(a, fieldListing, below)
}

func (d *apiDocument) nouns() (nouns []string) {
	for _, methods := range d.Paths {
		for _, op := range methods {
			if noun, _, _ := strings.Cut(op.Command, " "); !slices.Contains(nouns, noun) && d.thing(noun) != nil {
				nouns = append(nouns, noun)
			}
		}
	}
	slices.Sort(nouns)
	return nouns
}

// nothingToExplain names the word that was perhaps meant; wrong is the one that is, if
// not all of path.
func (a *app) nothingToExplain(path string, known []string, wrong ...string) *failure {
	f := &failure{Code: hcp.CodeNotFound, Reason: "no_such_word", Message: "unknown field or command " + shellQuote(path), Try: "hcpctl explain --help"}
	if near := suggestWord(append(wrong, path)[0], known); near != "" {
		f.Message += "; did you mean " + near + "?"
	}
	return f
}

// requestView is the request behind a command.
type requestView struct {
	Method  string      `json:"method"`
	Path    string      `json:"path"`
	Summary string      `json:"summary"`
	Action  string      `json:"action,omitempty"`
	Query   []fieldView `json:"query"`
	Body    []fieldView `json:"body"`
	Command string      `json:"command"` // the same with hcpctl query
}

func (d *apiDocument) request(op *apiOperation) requestView {
	v := requestView{Method: op.method, Path: op.path, Summary: op.Summary, Action: op.Action, Query: []fieldView{}, Body: []fieldView{}}
	v.Command = "hcpctl query "
	if op.method != "GET" {
		v.Command += "-X " + op.method + " "
	}
	v.Command += shellQuote(op.path)
	for _, p := range op.Parameters {
		if p.In == "query" {
			f := d.field(p.Name, p.Schema, p.Required)
			f.Description = p.Description
			v.Query = append(v.Query, f)
		}
	}
	if body, ok := op.RequestBody.Content["application/json"]; ok {
		v.Body = d.fields("", body.Schema)
		v.Command += " -d @body.json"
	}
	return v
}

func (a *app) explainRequest(d *apiDocument, command string) error {
	ops := d.operations(command)
	if len(ops) == 0 {
		if a.isCommand(strings.Fields(command)...) {
			f := a.nothingToExplain(command, nil)
			f.Message = "hcpctl " + command + " has no API request of its own: it runs locally or uses the requests of other commands"
			f.Try = "hcpctl " + command + " --help"
			return f
		}
		return a.nothingToExplain(command, Commands())
	}
	views := make([]requestView, len(ops))
	for i, op := range ops {
		views[i] = d.request(op)
	}
	if !a.isForPeople() {
		return showMany(a, listing[requestView]{noun: "requests", name: func(v requestView) string { return v.Method + " " + v.Path }}, views)
	}
	for i, v := range views {
		if i > 0 {
			if err := a.write([]byte("\n")); err != nil {
				return err
			}
		}
		if err := a.describe(a.io.Out, [][2]string{{"Request", v.Method + " " + v.Path}, {"Summary", v.Summary}, {"Permission", v.Action}, {"Raw command", v.Command}}); err != nil {
			return err
		}
		for _, part := range []struct {
			head   string
			fields []fieldView
		}{{"QUERY", v.Query}, {"BODY", v.Body}} {
			if len(part.fields) == 0 {
				continue
			}
			l := fieldListing
			l.columns = slices.Clone(l.columns)
			l.columns[0].head = part.head
			if err := a.tableBelow(func() error { return printTable(a, l, part.fields) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *app) completeExplain(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return a.complete(cmd, func(context.Context, string) ([]string, error) {
		if len(args) == 1 && args[0] == "error" {
			return wordsOf(allCodes(), nil, func(c codeView) (string, string) { return string(c.Code), c.Title })
		}
		d, err := a.apiDocument()
		if err != nil {
			return nil, err
		}
		if len(args) > 0 {
			return nextWords(strings.Join(args, " ")), nil
		}
		path, _, isField := cutLast(prefix, ".")
		if !isField {
			return append(d.nouns(), "error"), nil
		}
		words := strings.Split(path, ".")
		at := d.thing(words[0])
		for _, word := range words[1:] {
			if at = d.inner(at); at == nil {
				return nil, nil
			}
			at = at.Properties[word]
		}
		return wordsOf(d.fields(path+".", at), nil, func(f fieldView) (string, string) { return f.Name, f.Description })
	}, nil, prefix)
}

// nextWords are the verbs that go on with a noun.
func nextWords(path string) (words []string) {
	for _, c := range Commands() {
		if rest, ok := strings.CutPrefix(c, path+" "); ok {
			word, _, _ := strings.Cut(rest, " ")
			if !slices.Contains(words, word) {
				words = append(words, word)
			}
		}
	}
	return words
}

func cutLast(s, sep string) (before, after string, found bool) {
	if i := strings.LastIndex(s, sep); i >= 0 {
		return s[:i], s[i+len(sep):], true
	}
	return s, "", false
}
