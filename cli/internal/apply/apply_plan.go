package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// judgeParallel is how many changes the server judges at a time.
const judgeParallel = 16

// judge asks the server about all that it can judge before it is made: rights, quota, and
// each change. Its error is of the plan as a whole.
func (p *plan) judge(ctx context.Context) error {
	p.changes = manifest.ResolveConflicts(client.OnWarning(ctx, nil), p.clients, p.changes)
	if err := manifest.Rights(ctx, p.clients, p.changes); err != nil {
		return p.a.About("", "", "").Failed(err)
	}
	refusals := p.dryRun(ctx, anyChange)
	for i, err := range manifests(p.a).Obstacles(client.OnWarning(ctx, nil), p.clients, p.changes, refusals) {
		if err != nil {
			p.changes[i] = p.changes[i].Refuse(err)
		}
	}
	if err := manifest.Room(ctx, p.clients, p.changes); err != nil {
		f := p.a.About("quota", "", "").Failed(err)
		f.Message = "the manifests exceed the quota, so nothing was done: " + f.Message
		return f
	}
	return nil
}

// toDelete is what the question is about; the plan above it names them all.
func (p *plan) toDelete() []string {
	return p.titles(func(c manifest.Change) bool { return c.Verb == manifest.Delete })
}

// costly are the changes that stop machines or take off what holds data.
func (p *plan) costly() []string {
	return p.titles(func(c manifest.Change) bool { return c.Risks(manifest.Destructive) || c.Risks(manifest.Downtime) })
}

func (p *plan) titles(isMeant func(manifest.Change) bool) (titles []string) {
	const most = 10
	more := 0
	for _, c := range p.changes {
		switch {
		case !isMeant(c):
		case len(titles) < most:
			titles = append(titles, c.Title())
		default:
			more++
		}
	}
	if more > 0 {
		titles = append(titles, fmt.Sprintf("and %d more", more))
	}
	return titles
}

// unreadable is the failure of what could not even be looked at.
func (p *plan) unreadable() error {
	return p.refusedIf(func(c manifest.Change) bool {
		return c.Verb == manifest.Never && !hcp.IsCode(c.Refused, hcp.CodeConflict) && !c.IsUnsupported()
	})
}

// refusal is why the plan is not begun: something in it cannot be, or costs more than
// the caller allows. A kind that the server is too old for fails on its own when the plan runs, unless the plan
// has deletes: they could remove what the skipped changes were meant to replace.
func (p *plan) refusal(allow consent) error {
	mayBePartial := allow.partial && len(p.toDelete()) == 0
	if err := p.refusedIf(func(c manifest.Change) bool { return c.Verb == manifest.Never && (!mayBePartial || !c.IsUnsupported()) }); err != nil {
		return err
	}
	for _, c := range p.changes {
		if err := tooMuch(p.a, c, allow); err != nil {
			return err
		}
	}
	return nil
}

func (p *plan) refusedIf(is func(manifest.Change) bool) error {
	var items []failure.ItemFailure
	for _, c := range p.changes {
		if is(c) {
			items = append(items, failure.ItemFailure{Name: c.Title(), Err: refused(p.a, c)})
		}
	}
	switch {
	case len(items) == 0:
		return nil
	case len(items) == 1:
		items[0].Err.Message += "; nothing was done"
		return items[0].Err
	}
	f := &failure.Error{Code: hcp.CodeConflict, Reason: "impossible", Answered: true,
		Message: fmt.Sprintf("%d of %d changes cannot be applied; nothing was done", len(items), len(p.changes)),
		Hint:    "the plan shows each reason; for the first one: " + items[0].Err.HintText()}
	if command.SameExit(items) {
		f.Code, f.Exit = items[0].Err.Code, items[0].Err.ExitCode()
	}
	if !p.a.IsForPeople() { // they have seen the plan
		f.Items = items
	}
	return f
}

// refused is the failure of a change that cannot be.
func refused(a *command.App, c manifest.Change) *failure.Error {
	about := a.About("", "", "")
	if _, answered := errors.AsType[*client.Problem](c.Refused); answered {
		verb := "create"
		if c.Target != "" {
			verb = "delete"
		} else if c.Exists() {
			verb = "update"
		}
		about = at(a, c).About(c.Noun(), c.Name, verb)
	}
	f := *about.Failed(c.Refused)
	if c.At != "" {
		f.Message = c.At + ": " + f.Message
	}
	return &f
}

// at is the run as if the project of the change were the chosen one: commands to paste go there.
func at(a *command.App, c manifest.Change) *command.App {
	there, known := *a, *a.Known
	known.Project = c.Project
	there.Known = &known
	return &there
}

// tooMuch refuses a change that costs what was not allowed.
func tooMuch(a *command.App, c manifest.Change, allow consent) error {
	for _, r := range []struct {
		risk    manifest.Risk
		allowed bool
		flag    string
	}{{manifest.Destructive, allow.destructive, "--allow-destructive"}, {manifest.Downtime, allow.stop, "--allow-stop"}} {
		if r.allowed || !c.Risks(r.risk) {
			continue
		}
		var notes []string
		for _, f := range c.Fields {
			if f.Risk == r.risk {
				notes = append(notes, f.Note)
			}
		}
		return &failure.Error{Code: hcp.CodeConflict, Reason: string(r.risk),
			Message: c.Title() + ": " + strings.Join(notes, "; ") + ". Nothing was done",
			Hint:    "correct the manifest, or allow the change with " + r.flag, Try: command.About{App: a}.Again() + " " + r.flag}
	}
	return nil
}

var changeSigns = map[manifest.Verb]struct {
	sign  string
	paint display.Colour
}{manifest.Create: {"+", display.Green}, manifest.Update: {"~", display.Yellow}, manifest.Delete: {"-", display.Red},
	manifest.Never: {"!", display.Red}, unapplied: {"!", display.Yellow}}

// unapplied stands in a plan's text for a resource that differs only in fields that apply leaves alone.
const unapplied = "unapplied"

// skipped is the result of a document that is ignored.
const skipped = "skipped"

// planText is a plan for people: what changes, field by field, and how much of it.
func planText(changes []manifest.Change, paint bool) string {
	var b strings.Builder
	count, busy := map[manifest.Verb]int{}, 0
	for _, c := range changes {
		if c.Skipped != "" {
			count[skipped]++
			b.WriteString(display.Printable("Skipped "+c.Title()+" ("+c.At+"): "+c.Skipped) + "\n")
			continue
		}
		if c.Verb == manifest.Keep && len(c.Unapplied) > 0 {
			c.Verb = unapplied
		}
		count[c.Verb]++
		if c.Busy != "" {
			busy++
		}
		if c.Verb == manifest.Keep {
			continue
		}
		head := c.Title()
		if c.Project != "" {
			head += " in " + c.Project
		}
		if c.At != "" {
			head += "  (" + c.At + ")"
		}
		s := changeSigns[c.Verb]
		b.WriteString(s.paint.Paint(s.sign+" "+display.Printable(head), paint) + "\n")
		for _, f := range slices.Concat(c.Fields, c.Unapplied) {
			b.WriteString("    " + display.Printable(fieldText(f)) + "\n")
		}
		if c.Why != "" {
			b.WriteString("    " + display.Printable("impossible: "+c.Why) + "\n")
		}
	}
	atWork := ""
	if busy > 0 {
		atWork = fmt.Sprintf(" A job is in progress on %d of them; any remaining changes will show after it finishes.", busy)
	}
	if count[manifest.Keep] == len(changes) {
		return fmt.Sprintf("No changes: %d up to date.%s\n", len(changes), atWork)
	}
	if count[manifest.Keep]+count[skipped] == len(changes) {
		return b.String() + fmt.Sprintf("No changes: %d up to date, %d skipped.%s\n", count[manifest.Keep], count[skipped], atWork)
	}
	var parts []string
	for _, v := range []struct {
		verb manifest.Verb
		text string
	}{{manifest.Create, "to create"}, {manifest.Update, "to update"}, {manifest.Delete, "to delete"}, {manifest.Never, "impossible"}, {manifest.Keep, "unchanged"}} {
		if n := count[v.verb]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, v.text))
		}
	}
	if count[unapplied] > 0 {
		parts = append(parts, fmt.Sprintf("%d with differences that are not applied", count[unapplied]))
	}
	if count[skipped] > 0 {
		parts = append(parts, fmt.Sprintf("%d skipped", count[skipped]))
	}
	return b.String() + "Plan: " + strings.Join(parts, ", ") + "." + atWork + "\n"
}

func fieldText(f manifest.Field) string {
	value := cmp.Or(f.New, `""`)
	text := f.Name + ": " + value
	if f.Old != "" {
		text = f.Name + ": " + f.Old + " -> " + value
	}
	if f.Note != "" {
		text += "  (" + f.Note + ")"
	}
	return text
}

// tellPlan shows it before it is done, beside the result.
func tellPlan(a *command.App, changes []manifest.Change) {
	if a.IsForPeople() {
		fmt.Fprint(a.IO.Err, planText(changes, a.Paints(a.Term.Err)))
	}
}

// show prints the plan as the result.
func (p *plan) show() error {
	p.warnOfDryRuns()
	a := p.a
	if a.IsForPeople() {
		return a.Write([]byte(planText(p.changes, a.Paints(a.Term.Out))))
	}
	return command.ShowMany(a, changeListing, results(p.changes))
}
