package cli

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// readDocuments reads all files before anything is asked, and tells all that is wrong in them.
func (p *plan) readDocuments(paths []string) error {
	a := p.a
	if len(paths) == 0 {
		return usage("missing_flag", "hcpctl %s requires --file", strings.Join(a.path, " "))
	}
	var found manifestFiles
	for _, path := range paths {
		if err := found.add(a.expandHome(path)); err != nil {
			return err
		}
	}
	p.skipped = found.skipped()
	for _, why := range p.skipped {
		a.warn(why)
	}
	var problems []manifest.Problem
	for _, name := range found.files {
		text, err := a.readFile(name)
		if err != nil {
			return usage("unreadable", "cannot read %s: %v", name, err)
		}
		docs, wrong := a.manifests().Parse(name, text)
		p.docs, problems = append(p.docs, docs...), append(problems, wrong...)
	}
	if len(problems) == 0 && len(p.docs) == 0 {
		return usage("no_documents", "no documents found in %s", strings.Join(paths, ", "))
	}
	return inFiles(problems)
}

// inFiles is the failure of files that are wrong; nil when none is.
func inFiles(problems []manifest.Problem) error {
	if len(problems) == 0 {
		return nil
	}
	f := usage("invalid_file", "%s", problems[0])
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
func (a *app) clientsFor(f *fileFlags) (c manifest.Clients, err error) {
	t, err := a.signedIn()
	if err != nil {
		return c, err
	}
	at, err := a.connect(t)
	if err != nil {
		return c, err
	}
	if t.isOps() {
		c.Ops = at.Ops()
	} else {
		c.Project = at.Project
	}
	if f.operator == "" {
		return c, nil
	}
	known, err := a.loadConfig()
	if err != nil {
		return c, err
	}
	if known.find(f.operator) == nil {
		return c, noContext(a, known, f.operator, "set by --operator-context")
	}
	other := *a
	other.known, other.global.context, other.global.tokenFile = nil, f.operator, ""
	ops, err := other.signedIn()
	if err != nil {
		return c, err
	}
	if !sameServer(ops.server, t.server) {
		return c, usage("other_server", "context %s points to server %s, not %s", f.operator, ops.server, t.server)
	}
	ops.isReadOnly = ops.isReadOnly || t.isReadOnly // who looks at a place changes nothing there by another way
	if at, err = a.connect(ops); err != nil {
		return c, err
	}
	c.Ops = at.Ops()
	return c, nil
}

// place gives each document its project and resolves its references. It refuses documents that are
// for another server or project than this run, and those that declare a resource twice.
func (p *plan) place(ctx context.Context) error {
	a := p.a
	api, err := a.connect(*a.known)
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
		if s := d.Meta.Server; s != "" && !sameServer(s, a.known.server) {
			wrong(*d, "is for server "+s+", but the current server is "+a.known.server)
			continue
		}
		if d.InProject() && d.Meta.Project == "" {
			t, err := a.inProject()
			if err != nil {
				return err
			}
			d.Meta.Project = t.project
		}
		names.document(ctx, d)
		if asked := a.global.project; asked != "" && d.Meta.Project != "" && d.Meta.Project != names.project(ctx, asked) {
			wrong(*d, "is for project "+d.Meta.Project+", but --project is "+asked)
		}
	}
	if names.err != nil {
		return a.about("", "", "").failed(names.err)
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
