package apply

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// readDocuments reads all files before anything is asked, and tells all that is wrong in them.
func (p *plan) readDocuments(paths []string) error {
	a := p.a
	if len(paths) == 0 {
		return failure.Usage("missing_flag", "hcpctl %s requires --file", strings.Join(a.Path, " "))
	}
	var found manifestFiles
	for _, path := range paths {
		before := len(found.files)
		if err := found.add(a.ExpandHome(path)); err != nil {
			return err
		}
		if len(found.files) == before && hasNoManifests(a.ExpandHome(path)) {
			p.empty = append(p.empty, path)
		}
	}
	p.skipped = found.skipped()
	for _, why := range p.skipped {
		a.Warn(why)
	}
	var problems []manifest.Problem
	for _, name := range found.files {
		text, err := a.ReadFile(name)
		if err != nil {
			return failure.Usage("unreadable", "cannot read %s: %v", name, err)
		}
		docs, wrong := manifests(a).Parse(name, text)
		p.docs, problems = append(p.docs, docs...), append(problems, wrong...)
		if len(docs) == 0 && len(wrong) == 0 {
			p.empty = append(p.empty, name)
		}
	}
	if len(problems) == 0 && len(p.docs) == 0 {
		return failure.Usage("no_documents", "no documents found in %s", strings.Join(paths, ", "))
	}
	for _, name := range p.empty {
		a.Warn(noDocumentsIn(name))
	}
	return inFiles(problems)
}

// hasNoManifests tells an empty directory from one whose files were already reached by another path.
func hasNoManifests(path string) bool {
	var own manifestFiles
	return own.add(path) == nil && len(own.files) == 0
}

func noDocumentsIn(name string) string {
	if name == "-" {
		name = "standard input"
	}
	return name + " has no documents"
}

// inFiles is the failure of files that are wrong; nil when none is.
func inFiles(problems []manifest.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	f := failure.Usage("invalid_file", "%s", problems[0])
	if len(problems) > 1 {
		f.Message = "the manifests are invalid; nothing was done"
		for _, p := range problems {
			where, text, _ := strings.Cut(p.String(), ": ")
			f.Fields = append(f.Fields, hcp.FieldError{Pointer: where, Reason: "invalid", Detail: text})
		}
	}
	f.Hint = "run hcpctl schema KIND to list the valid fields"
	return f
}

// clientsFor makes the ways to the server: with the token of this run, and where it is a
// tenant's, with another one for what is an operator's.
func clientsFor(a *command.App, f *fileFlags) (c manifest.Clients, err error) {
	t, err := a.SignedIn()
	if err != nil {
		return c, err
	}
	at, err := a.Connect(t)
	if err != nil {
		return c, err
	}
	if t.IsOps() {
		c.Ops = at.Ops()
	} else {
		c.Project = at.Project
	}
	if f.operator == "" {
		return c, nil
	}
	known, err := a.LoadConfig()
	if err != nil {
		return c, err
	}
	if known.Find(f.operator) == nil {
		return c, command.NoContext(a, known, f.operator, "set by --operator-context")
	}
	other := *a
	other.Known, other.Global.Context, other.Global.TokenFile = nil, f.operator, ""
	ops, err := other.SignedIn()
	if err != nil {
		return c, err
	}
	if !config.SameServer(ops.Server, t.Server) {
		return c, failure.Usage("other_server", "context %s points to server %s, not %s", f.operator, ops.Server, t.Server)
	}
	ops.IsReadOnly = ops.IsReadOnly || t.IsReadOnly // who looks at a place changes nothing there by another way
	if at, err = a.Connect(ops); err != nil {
		return c, err
	}
	c.Ops = at.Ops()
	return c, nil
}

// place gives each document its project and resolves its references. It refuses documents that are
// for another server or project than this run, and those that declare a resource twice.
func (p *plan) place(ctx context.Context) error {
	a := p.a
	api, err := a.Connect(*a.Known)
	if err != nil {
		return err
	}
	names := &resolver{clients: p.clients, api: api, names: map[[2]string]string{}}
	var problems []manifest.Problem
	wrong := func(d manifest.Document, text string) {
		problems = append(problems, manifest.Problem{File: d.File, Line: d.Line, Text: d.String() + " " + text})
	}
	for i := range p.docs {
		d := &p.docs[i]
		if s := d.Meta.Server; s != "" && !config.SameServer(s, a.Known.Server) {
			wrong(*d, "is for server "+s+", but the current server is "+a.Known.Server)
			continue
		}
		if d.InProject() && d.Meta.Project == "" {
			t, err := a.InProject()
			if err != nil {
				return err
			}
			d.Meta.Project = t.Project
		}
		names.document(ctx, d)
		if asked := a.Global.Project; asked != "" && d.Meta.Project != "" && d.Meta.Project != names.project(ctx, asked) {
			wrong(*d, "is for project "+d.Meta.Project+", but --project is "+asked)
		}
	}
	if names.err != nil {
		return a.About("", "", "").Failed(names.err)
	}
	return inFiles(append(problems, manifest.Duplicates(p.docs)...))
}

// emptyScopes refuses documents with an empty project or server, as a template writes them
// for an unset variable. The change would go to the default instead of where the caller meant.
func (p *plan) emptyScopes() error {
	var problems []manifest.Problem
	for _, d := range p.docs {
		for _, field := range d.EmptyScopes {
			problems = append(problems, manifest.Problem{File: d.File, Line: d.Line,
				Text: field + " is empty; set a value or omit the field (is a template variable unset?)"})
		}
	}
	return inFiles(problems)
}
