package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// Synonyms maps verbs and nouns of other tools (kubectl, virsh, incus, openstack) to hcpctl's. The first
// replacement that exists under the command is suggested. Words without a replacement are real commands
// elsewhere, so they are not treated as misspellings: top does not mean stop.
var Synonyms = []struct{ Words, Replacements string }{
	{"rename", "update --name"},
	{"label tag", "update --label"},
	{"lock protect", "update --protect"},
	{"unlock unprotect", "update --no-protect"},
	{"set modify change edit patch", "update, set"},
	{"update", "set"},
	{"log logs events", "history, timeline, event list"},
	{"add new launch run init define create", "create, register, add, set"},
	{"upload", "import"},
	{"rm del remove erase terminate undefine unregister", "delete, end"},
	{"destroy", "delete"},
	{"kill", "stop --force, cancel, end"},
	{"abort", "cancel"},
	{"shutdown poweroff power-off halt", "stop"},
	{"boot poweron power-on", "start"},
	{"restart reset", "reboot"},
	{"unpause unsuspend", "resume"},
	{"hibernate", "suspend"},
	{"undelete", "restore"},
	{"restore rollback", "revert"},
	{"resize extend expand grow scale", "grow, resize"},
	{"ls ps", "list"},
	{"show info inspect view status describe get", "describe, show, get, view, status"},
	{"current", "show"},
	{"switch select use-context", "use"},
	{"attach vnc", "console"},
	{"serial", "console --type serial"},
	{"cordon uncordon", "maintenance"},
	{"mv", "move"},
	{"snapshots", "snapshot list"},
	{"snapshot-create", "snapshot create"},
	{"server servers instance instances machine machines domain", "vm"},
	{"task tasks operation operations", "job"},
	{"namespace tenant", "project"},
	{"remote", "context"},
	{"dashboard tui", "ui"},
	{"top exec shell ssh clone copy cp migrate rebuild drain", ""},
}

// UnknownCommand reports the first of args as unknown, and suggests the command that was probably meant.
func (a *App) UnknownCommand(cmd *cobra.Command, args []string) error {
	f := failure.Usage("unknown_command", "%s has no command %q", cmd.CommandPath(), args[0])
	path := strings.Fields(cmd.CommandPath())[1:]
	if meant := suggestCommand(cmd, args); meant != "" {
		f.Message += fmt.Sprintf("; did you mean %q?", meant)
		words, _, _ := strings.Cut(meant, " --")
		path = append(path, strings.Fields(words)...)
	}
	return f.WithTry(a.CommandLine(append(path, "--help")...))
}

// suggestCommand returns a command line relative to cmd, or "" if nothing is close.
func suggestCommand(cmd *cobra.Command, args []string) string {
	word := strings.ToLower(args[0])
	if !cmd.HasParent() && len(args) > 1 { // kubectl's order: get vms
		if meant := nounAndVerb(cmd, strings.TrimSuffix(args[1], "s"), word, len(args) > 2); meant != "" {
			return meant
		}
	}
	meant, isKnown := translate(cmd, word)
	if meant == "" && !cmd.HasParent() { // incus and virsh leave out the noun: start web-1
		meant = nounAndVerb(cmd, "vm", word, true)
	}
	if meant != "" || isKnown {
		return meant
	}
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return SuggestWord(word, names)
}

// nounAndVerb returns hcpctl's form of the noun and the verb, or "" if there is no such command.
func nounAndVerb(root *cobra.Command, noun, verb string, hasName bool) string {
	noun, _ = translate(root, noun)
	group := subcommand(root, noun)
	if group == nil {
		return ""
	}
	if verb == "get" && !hasName {
		verb = "list"
	}
	if verb, _ = translate(group, verb); verb == "" {
		return ""
	}
	return noun + " " + verb
}

// translate returns the subcommand of cmd that word names, directly or as a synonym. isKnown reports
// whether word is a command here or in another tool.
func translate(cmd *cobra.Command, word string) (meant string, isKnown bool) {
	if c := subcommand(cmd, word); c != nil {
		return c.Name(), true
	}
	for _, c := range cmd.Root().Commands() { // A service names its own synonyms.
		if slices.Contains(c.SuggestFor, word) {
			if Accepts(cmd, c.Name()) {
				return c.Name(), true
			}
			isKnown = true
		}
	}
	for _, s := range Synonyms {
		if !slices.Contains(strings.Fields(s.Words), word) {
			continue
		}
		isKnown = true
		for line := range strings.SplitSeq(s.Replacements, ", ") {
			if Accepts(cmd, line) {
				return line, true
			}
		}
	}
	return "", isKnown
}

// Accepts reports whether line, which is subcommands and at most one flag, exists under cmd.
func Accepts(cmd *cobra.Command, line string) bool {
	words, flag, hasFlag := strings.Cut(line, " --")
	for word := range strings.SplitSeq(words, " ") {
		if cmd = subcommand(cmd, word); cmd == nil {
			return false
		}
	}
	if cmd.CommandPath() == "hcpctl delete" { // It takes manifests, not names.
		return false
	}
	flag, _, _ = strings.Cut(flag, " ")
	return !hasFlag || cmd.Flags().Lookup(flag) != nil
}

func subcommand(cmd *cobra.Command, name string) *cobra.Command {
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() && (c.Name() == name || c.HasAlias(name)) {
			return c
		}
	}
	return nil
}
