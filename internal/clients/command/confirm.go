package command

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// ConfirmFlag adds --yes to a destructive command.
func ConfirmFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().BoolP("yes", "y", false, "skip the confirmation prompt")
}

// namesShown is how many things a question lists by name.
const namesShown = 10

// Confirm asks before a destructive verb: what, where, and what goes too. On
// anything but a plain yes nothing is done. Without a terminal there is nobody
// to ask: --yes is needed. In a protected context the name must be typed, and
// --yes counts only where --context says which one is meant.
func (a *App) Confirm(yes bool, verb string, names []string, noun, consequence string) error {
	if a.IsDryRun {
		return nil
	}
	var t Target
	if noun != "context" { // a context goes from this machine, wherever it leads
		var err error
		if t, err = a.Target(); err != nil {
			return err
		}
	}
	if t.IsReadOnly {
		return readOnly(a, t.Context)
	}
	if yes && (!t.IsProtected || a.Given("context")) {
		return nil
	}
	again := "hcpctl " + verb // the words as given; flags and names follow
	if !a.Term.In {
		f := failure.Usage("confirmation_needed", "%s requires confirmation, but standard input is not a terminal; nothing was done", again)
		f.Try = About{App: a}.Again()
		if !yes {
			f.Try += " --yes"
		}
		if t.IsProtected && !a.Given("context") {
			f.Message = fmt.Sprintf("context %s is protected: %s requires --context as well as --yes; nothing was done", t.Context, again)
			f.Try += " --context " + display.ShellQuote(t.Context)
		}
		return f
	}
	wanted := "yes"
	if t.IsProtected {
		wanted = t.Context
		if len(names) == 1 {
			wanted = names[0]
		}
	}
	fmt.Fprintf(a.IO.Err, "%s %s %s%s?\n", again, noun, display.Printable(ShownNames(names)), a.whereText(t, noun))
	if consequence != "" {
		fmt.Fprintln(a.IO.Err, consequence)
	}
	fmt.Fprintf(a.IO.Err, "Type %s to continue: ", display.Printable(wanted))
	line, err := bufio.NewReader(a.IO.In).ReadString('\n')
	if IsCancelled(err) {
		return &failure.Error{
			Code:    failure.CodeInterrupted,
			Message: "interrupted at the confirmation prompt; nothing was done",
			Hint:    "type " + wanted + ", or pass --yes",
		}
	}
	answer := strings.TrimSpace(line)
	if answer == wanted || !t.IsProtected && (strings.EqualFold(answer, "yes") || strings.EqualFold(answer, "y")) {
		return nil
	}
	return &failure.Error{Code: hcp.CodeInvalidRequest, Reason: "confirmation_refused", Exit: hcp.ExitUsage,
		Message: "not confirmed; nothing was done", Hint: "type " + wanted + ", or pass --yes"}
}

// Guard asks as confirm does, but in a protected context only: for what says in its own
// flags that it is meant.
func (a *App) Guard(yes bool, verb string, names []string, noun, consequence string) error {
	if t, err := a.Target(); err != nil || !t.IsProtected {
		return err
	}
	return a.Confirm(yes, verb, names, noun, consequence)
}

func ShownNames(names []string) string {
	if len(names) <= namesShown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:namesShown], ", ") + fmt.Sprintf(" and %d more", len(names)-namesShown)
}

// whereText says where it would happen, as far as it is known: project, server, context.
func (a *App) whereText(t Target, noun string) string {
	if noun == "context" {
		return ""
	}
	where := " on " + display.Printable(t.Server)
	if t.Project != "" && (noun == "VM" || !t.IsOps()) {
		where = " in project " + display.Printable(t.Project) + where
	}
	if t.Context != "" {
		where += " (context " + t.colour.Paint(display.Printable(t.Context), a.Paints(a.Term.Err)) + ")"
	}
	return where
}
