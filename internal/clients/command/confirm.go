package cli

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// confirmFlag adds --yes to a destructive command.
func confirmFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().BoolP("yes", "y", false, "skip the confirmation prompt")
}

// namesShown is how many things a question lists by name.
const namesShown = 10

// confirm asks before a destructive verb: what, where, and what goes too. On
// anything but a plain yes nothing is done. Without a terminal there is nobody
// to ask: --yes is needed. In a protected context the name must be typed, and
// --yes counts only where --context says which one is meant.
func (a *app) confirm(yes bool, verb string, names []string, noun, consequence string) error {
	if a.isDryRun {
		return nil
	}
	var t target
	if noun != "context" { // a context goes from this machine, wherever it leads
		var err error
		if t, err = a.target(); err != nil {
			return err
		}
	}
	if t.isReadOnly {
		return readOnly(a, t.context)
	}
	if yes && (!t.isProtected || a.given("context")) {
		return nil
	}
	again := "hcpctl " + verb // the words as given; flags and names follow
	if !a.term.in {
		f := usage("confirmation_needed", "%s requires confirmation, but standard input is not a terminal; nothing was done", again)
		f.Try = about{a: a}.again()
		if !yes {
			f.Try += " --yes"
		}
		if t.isProtected && !a.given("context") {
			f.Message = fmt.Sprintf("context %s is protected: %s requires --context as well as --yes; nothing was done", t.context, again)
			f.Try += " --context " + shellQuote(t.context)
		}
		return f
	}
	wanted := "yes"
	if t.isProtected {
		wanted = t.context
		if len(names) == 1 {
			wanted = names[0]
		}
	}
	fmt.Fprintf(a.io.Err, "%s %s %s%s?\n", again, noun, printable(shownNames(names)), a.whereText(t, noun))
	if consequence != "" {
		fmt.Fprintln(a.io.Err, consequence)
	}
	fmt.Fprintf(a.io.Err, "Type %s to continue: ", printable(wanted))
	line, err := bufio.NewReader(a.io.In).ReadString('\n')
	if isCancelled(err) {
		return &failure{Code: codeInterrupted, Message: "interrupted at the confirmation prompt; nothing was done", Hint: "type " + wanted + ", or pass --yes"}
	}
	answer := strings.TrimSpace(line)
	if answer == wanted || !t.isProtected && (strings.EqualFold(answer, "yes") || strings.EqualFold(answer, "y")) {
		return nil
	}
	return &failure{Code: hcp.CodeInvalidRequest, Reason: "confirmation_refused", Exit: hcp.ExitUsage,
		Message: "not confirmed; nothing was done", Hint: "type " + wanted + ", or pass --yes"}
}

// guard asks as confirm does, but in a protected context only: for what says in its own
// flags that it is meant.
func (a *app) guard(yes bool, verb string, names []string, noun, consequence string) error {
	if t, err := a.target(); err != nil || !t.isProtected {
		return err
	}
	return a.confirm(yes, verb, names, noun, consequence)
}

func shownNames(names []string) string {
	if len(names) <= namesShown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:namesShown], ", ") + fmt.Sprintf(" and %d more", len(names)-namesShown)
}

// whereText says where it would happen, as far as it is known: project, server, context.
func (a *app) whereText(t target, noun string) string {
	if noun == "context" {
		return ""
	}
	where := " on " + printable(t.server)
	if t.project != "" && (noun == "VM" || !t.isOps()) {
		where = " in project " + printable(t.project) + where
	}
	if t.context != "" {
		where += " (context " + t.colour.paint(printable(t.context), a.paints(a.term.err)) + ")"
	}
	return where
}
