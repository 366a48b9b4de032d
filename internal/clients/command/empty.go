package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// An unset shell variable yields an empty value, which most flags would treat as absent:
// the command would then act on the default project, on more VMs or on the whole cloud.
// Every command therefore rejects empty values unless empty_allowed.go exempts it.

// AddEmptyCheck installs CheckEmpty on every command. It runs before the command's own
// argument check, which would report an empty selector as a missing name.
func (a *App) AddEmptyCheck(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		a.AddEmptyCheck(c)
	}
	if IsGroup(cmd) {
		return
	}
	next := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		in := Invocation{strings.TrimPrefix(cmd.CommandPath(), "hcpctl "), cmd.Flags(), args}
		if err := a.CheckEmpty(in); err != nil || next == nil {
			return err
		}
		return next(cmd, args)
	}
}

// Invocation is a parsed command line.
type Invocation struct {
	Command string // for example "vm delete"
	Flags   *pflag.FlagSet
	args    []string
}

// value returns the value of a flag, or "" if the command has no such flag.
func (in Invocation) value(flag string) string {
	if f := in.Flags.Lookup(flag); f != nil {
		return f.Value.String()
	}
	return ""
}

// CheckEmpty rejects an empty flag or environment variable that could widen or redirect a change.
func (a *App) CheckEmpty(in Invocation) error {
	if a.isRead(in) {
		return nil
	}
	help := a.CommandLine(append(strings.Fields(in.Command), "--help")...)
	// Parse again to see each occurrence as typed, because a list flag drops empty ones.
	typed := pflag.NewFlagSet("", pflag.ContinueOnError)
	typed.AddFlagSet(in.Flags)
	var refusal *failure.Error
	err := typed.ParseAll(a.Args, func(f *pflag.Flag, value string) error {
		if problem := emptiness(f, value); problem != "" && refusal == nil && !a.allowsEmpty(in, f.Name) {
			refusal = failure.Usage("invalid_flag", "--%s %s, so nothing was done; set a value or omit the flag (is a shell variable unset?)",
				f.Name, problem)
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
	return refusal.WithTry(help)
}

// emptiness describes what is empty about one occurrence of a flag, or returns "".
func emptiness(f *pflag.Flag, typed string) string {
	if _, isList := f.Value.(pflag.SliceValue); !isList {
		typed = f.Value.String() // Only the last occurrence counts.
	}
	switch {
	case IsBlank(typed):
		return "is empty"
	case f.Value.Type() == "stringSlice" && slices.ContainsFunc(strings.Split(typed, ","), IsBlank):
		return "has an empty element"
	}
	return ""
}

func IsBlank(s string) bool { return strings.TrimSpace(s) == "" }

// checkEmptyVariables rejects a variable that is set but empty if the current context would
// decide in its place where the change goes. VAR= is also a common way to unset a variable,
// so it is accepted in all other cases, and when the server and the token are both cleared:
// that is how a shell switches from exported credentials back to its context.
func (a *App) checkEmptyVariables(in Invocation) *failure.Error {
	isEmpty := func(name string) bool {
		v, isSet := a.Env[name]
		return isSet && v == ""
	}
	isNamed := a.Global.Context != "" || a.Env[EnvContext] != ""
	if isNamed || isEmpty(EnvServer) && isEmpty(EnvToken) || strings.HasPrefix(in.Command, "context ") {
		return nil
	}
	empty := slices.DeleteFunc([]string{EnvConfig, EnvContext, EnvServer, EnvProject}, func(name string) bool { return !isEmpty(name) })
	if len(empty) == 0 {
		return nil
	}
	current, _ := a.ChosenContext() // The command reports an unreadable configuration.
	decides := func(flag, variable, value string) bool {
		return value != "" && in.value(flag) == "" && a.Env[variable] == "" && !a.allowsEmpty(in, flag)
	}
	server, project := decides("server", EnvServer, current.Server), decides("project", EnvProject, current.Project)
	redirects := map[string]bool{
		EnvServer:  server,
		EnvProject: project,
		EnvContext: server || project,
		EnvConfig:  (server || project) && a.Global.Config == "",
	}
	for _, name := range empty {
		if redirects[name] {
			f := failure.Usage("empty_variable",
				"%s is set but empty, and the change would go to the current context %q instead, so nothing was done", name, current.Name)
			f.Hint = fmt.Sprintf("set %s to a value, unset it, or add --context %s", name, display.ShellQuote(current.Name))
			return f
		}
	}
	return nil
}
