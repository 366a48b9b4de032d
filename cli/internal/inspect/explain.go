package inspect

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/internal/apply"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func ExplainCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "explain WORD...", Short: "Explain a field, command or error code (works offline)", Args: a.WantArgs(1, 3, "field, command or code"),
		Long: "Explain a resource field (vm.flavor.vcpus), a manifest field (vm.spec), the API request that a command sends (vm create), or an error code (error NO_CAPACITY; " +
			"error alone lists all codes). The documentation is built into hcpctl, so no server is needed.",
		Example: command.Examples(command.Example("List the fields of a VM", "explain vm"),
			command.Example("Explain one field", "explain vm.addresses.ip"),
			command.Example("Show the HTTP request that a command sends", "explain vm create"),
			command.Example("Explain an error code and its exit code", "explain error NO_CAPACITY")),
		ValidArgsFunction: completeExplain(a),
		RunE: func(_ *cobra.Command, args []string) error {
			if args[0] == "error" {
				return explainError(a, args[1:])
			}
			d, err := a.APIDocument()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return explainField(a, d, args[0])
			}
			return explainRequest(a, d, strings.Join(args, " "))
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

var fieldListing = command.Listing[fieldView]{
	Noun: "fields", Name: func(f fieldView) string { return f.Name },
	Columns: []command.Column[fieldView]{
		{Head: "FIELD", Keep: true, Cell: func(_ *command.App, f fieldView) string { return f.Name }},
		{Head: "TYPE", Keep: true, Cell: func(_ *command.App, f fieldView) string { return f.Type }},
		{Head: "MEANING", Cell: func(_ *command.App, f fieldView) string { return f.meaning() }},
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

func field(d *command.APIDocument, name string, s *command.APISchema, isRequired bool) fieldView {
	s = d.Resolve(s)
	return fieldView{Name: name, Type: d.Kind(s), Required: isRequired, Values: s.Enum, Description: s.Description}
}

// fields are those of an object, below the given path.
func fields(d *command.APIDocument, path string, s *command.APISchema) (views []fieldView) {
	if s = d.Inner(s); s == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		views = append(views, field(d, path+name, s.Properties[name], slices.Contains(s.Required, name)))
	}
	return views
}

// explainField follows a path such as vm.flavor.vcpus from its noun on.
func explainField(a *command.App, d *command.APIDocument, path string) error {
	words := strings.Split(path, ".")
	if len(words) > 1 && (words[1] == "spec" || words[1] == "metadata") {
		return apply.ShowSchema(a, path)
	}
	at := d.Thing(words[0])
	if at == nil {
		return nothingToExplain(a, words[0], Nouns(d))
	}
	self := fieldView{}
	for i, word := range words[1:] {
		within := d.Inner(at)
		next := within.Properties[word]
		if next == nil {
			above := strings.Join(words[:i+1], ".")
			f := nothingToExplain(a, path, slices.Sorted(maps.Keys(within.Properties)), word)
			f.Try = "hcpctl explain " + above
			return f
		}
		self, at = field(d, path, next, false), next
	}
	below := fields(d, path+".", at)
	if len(below) == 0 {
		return command.ShowDetails(a, fieldListing, self, [][2]string{{"Field", self.Name}, {"Type", self.Type}, {"Description", self.meaning()}})
	}
	return command.ShowMany(a, fieldListing, below)
}

func Nouns(d *command.APIDocument) (nouns []string) {
	for _, methods := range d.Paths {
		for _, op := range methods {
			if noun, _, _ := strings.Cut(op.Command, " "); !slices.Contains(nouns, noun) && d.Thing(noun) != nil {
				nouns = append(nouns, noun)
			}
		}
	}
	slices.Sort(nouns)
	return nouns
}

// nothingToExplain names the word that was perhaps meant; wrong is the one that is, if
// not all of path.
func nothingToExplain(a *command.App, path string, known []string, wrong ...string) *failure.Error {
	f := &failure.Error{
		Code:    hcp.CodeNotFound,
		Reason:  "no_such_word",
		Message: "unknown field or command " + display.ShellQuote(path),
		Try:     "hcpctl explain --help",
	}
	if near := command.SuggestWord(append(wrong, path)[0], known); near != "" {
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

func request(d *command.APIDocument, op *command.APIOperation) requestView {
	v := requestView{Method: op.Method, Path: op.Path, Summary: op.Summary, Action: op.Action, Query: []fieldView{}, Body: []fieldView{}}
	v.Command = "hcpctl query "
	if op.Method != "GET" {
		v.Command += "-X " + op.Method + " "
	}
	v.Command += display.ShellQuote(op.Path)
	for _, p := range op.Parameters {
		if p.In == "query" {
			f := field(d, p.Name, p.Schema, p.Required)
			f.Description = p.Description
			v.Query = append(v.Query, f)
		}
	}
	if body, ok := op.RequestBody.Content["application/json"]; ok {
		v.Body = fields(d, "", body.Schema)
		v.Command += " -d @body.json"
	}
	return v
}

func explainRequest(a *command.App, d *command.APIDocument, line string) error {
	ops := d.Operations(line)
	if len(ops) == 0 {
		if a.IsCommand(strings.Fields(line)...) {
			f := nothingToExplain(a, line, nil)
			f.Message = "hcpctl " + line + " has no API request of its own: it runs locally or uses the requests of other commands"
			f.Try = "hcpctl " + line + " --help"
			return f
		}
		return nothingToExplain(a, line, a.AllCommands())
	}
	views := make([]requestView, len(ops))
	for i, op := range ops {
		views[i] = request(d, op)
	}
	if !a.IsForPeople() {
		return command.ShowMany(a,
			command.Listing[requestView]{Noun: "requests", Name: func(v requestView) string { return v.Method + " " + v.Path }}, views)
	}
	for i, v := range views {
		if i > 0 {
			if err := a.Write([]byte("\n")); err != nil {
				return err
			}
		}
		if err := a.Describe(a.IO.Out, [][2]string{{"Request", v.Method + " " + v.Path}, {"Summary", v.Summary}, {"Permission", v.Action},
			{"Raw command", v.Command}}); err != nil {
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
			l.Columns = slices.Clone(l.Columns)
			l.Columns[0].Head = part.head
			if err := a.TableBelow(func() error { return command.PrintTable(a, l, part.fields) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func completeExplain(a *command.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return a.Complete(cmd, func(context.Context, string) ([]string, error) {
			if len(args) == 1 && args[0] == "error" {
				return command.WordsOf(allCodes(), nil, func(c codeView) (string, string) { return string(c.Code), c.Title })
			}
			d, err := a.APIDocument()
			if err != nil {
				return nil, err
			}
			if len(args) > 0 {
				return nextWords(a.AllCommands(), strings.Join(args, " ")), nil
			}
			path, _, isField := cutLast(prefix, ".")
			if !isField {
				return append(Nouns(d), "error"), nil
			}
			words := strings.Split(path, ".")
			at := d.Thing(words[0])
			for _, word := range words[1:] {
				if at = d.Inner(at); at == nil {
					return nil, nil
				}
				at = at.Properties[word]
			}
			return command.WordsOf(fields(d, path+".", at), nil, func(f fieldView) (string, string) { return f.Name, f.Description })
		}, nil, prefix)
	}
}

// nextWords are the verbs that go on with a noun.
func nextWords(commands []string, path string) (words []string) {
	for _, c := range commands {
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
