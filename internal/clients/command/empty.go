package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// An unset shell variable yields an empty value, which most flags would treat as absent:
// the command would then act on the default project, on more VMs or on the whole cloud.
// Every command therefore rejects empty values unless empty_allowed.go exempts it.

// addEmptyCheck installs checkEmpty on every command. It runs before the command's own
// argument check, which would report an empty selector as a missing name.
func (a *app) addEmptyCheck(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		a.addEmptyCheck(c)
	}
	if isGroup(cmd) {
		return
	}
	next := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		in := invocation{strings.TrimPrefix(cmd.CommandPath(), "hcpctl "), cmd.Flags(), args}
		if err := a.checkEmpty(in); err != nil || next == nil {
			return err
		}
		return next(cmd, args)
	}
}

// invocation is a parsed command line.
type invocation struct {
	command string // for example "vm delete"
	flags   *pflag.FlagSet
	args    []string
}

// value returns the value of a flag, or "" if the command has no such flag.
func (in invocation) value(flag string) string {
	if f := in.flags.Lookup(flag); f != nil {
		return f.Value.String()
	}
	return ""
}

// checkEmpty rejects an empty flag or environment variable that could widen or redirect a change.
func (a *app) checkEmpty(in invocation) error {
	if in.isRead() {
		return nil
	}
	help := a.commandLine(append(strings.Fields(in.command), "--help")...)
	// Parse again to see each occurrence as typed, because a list flag drops empty ones.
	typed := pflag.NewFlagSet("", pflag.ContinueOnError)
	typed.AddFlagSet(in.flags)
	var refusal *failure
	err := typed.ParseAll(a.args, func(f *pflag.Flag, value string) error {
		if problem := emptiness(f, value); problem != "" && refusal == nil && !a.allowsEmpty(in, f.Name) {
			refusal = usage("invalid_flag", "--%s %s, so nothing was done; set a value or omit the flag (is a shell variable unset?)", f.Name, problem)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if refusal == nil {
		refusal = a.checkEmptyVariables(in)
	}
	if refusal == nil {
		return nil
	}
	return refusal.withTry(help)
}

// emptiness describes what is empty about one occurrence of a flag, or returns "".
func emptiness(f *pflag.Flag, typed string) string {
	if _, isList := f.Value.(pflag.SliceValue); !isList {
		typed = f.Value.String() // Only the last occurrence counts.
	}
	switch {
	case isBlank(typed):
		return "is empty"
	case f.Value.Type() == "stringSlice" && slices.ContainsFunc(strings.Split(typed, ","), isBlank):
		return "has an empty element"
	}
	return ""
}

func isBlank(s string) bool { return strings.TrimSpace(s) == "" }

// checkEmptyVariables rejects a variable that is set but empty if the current context would
// decide in its place where the change goes. VAR= is also a common way to unset a variable,
// so it is accepted in all other cases, and when the server and the token are both cleared:
// that is how a shell switches from exported credentials back to its context.
func (a *app) checkEmptyVariables(in invocation) *failure {
	isEmpty := func(name string) bool {
		v, isSet := a.env[name]
		return isSet && v == ""
	}
	isNamed := a.global.context != "" || a.env[envContext] != ""
	if isNamed || isEmpty(envServer) && isEmpty(envToken) || strings.HasPrefix(in.command, "context ") {
		return nil
	}
	empty := slices.DeleteFunc([]string{envConfig, envContext, envServer, envProject}, func(name string) bool { return !isEmpty(name) })
	if len(empty) == 0 {
		return nil
	}
	current, _ := a.chosenContext() // The command reports an unreadable configuration.
	decides := func(flag, variable, value string) bool {
		return value != "" && in.value(flag) == "" && a.env[variable] == "" && !a.allowsEmpty(in, flag)
	}
	server, project := decides("server", envServer, current.Server), decides("project", envProject, current.Project)
	redirects := map[string]bool{envServer: server, envProject: project, envContext: server || project, envConfig: (server || project) && a.global.config == ""}
	for _, name := range empty {
		if redirects[name] {
			f := usage("empty_variable", "%s is set but empty, and the change would go to the current context %q instead, so nothing was done", name, current.Name)
			f.Hint = fmt.Sprintf("set %s to a value, unset it, or add --context %s", name, shellQuote(current.Name))
			return f
		}
	}
	return nil
}
