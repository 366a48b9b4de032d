package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// ExampleLine is one line of a command's examples: what it is for, and the words
// after hcpctl.
type ExampleLine struct{ what, line string }

// Example returns an example for Examples. line has the words after hcpctl.
func Example(what, line string) ExampleLine { return ExampleLine{what, line} }

// Examples formats the examples of a command for its help.
func Examples(list ...ExampleLine) string {
	var b strings.Builder
	for i, e := range list {
		if i > 0 {
			b.WriteString("\n\n")
		}
		b.WriteString("  # " + e.what + "\n  hcpctl " + e.line)
	}
	return b.String()
}

// Group is a noun: it only holds verbs.
func (a *App) Group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return a.UnknownCommand(cmd, args)
			}
			return cmd.Help()
		}}
	cmd.AddCommand(verbs...)
	has := func(verb string) *cobra.Command {
		if i := slices.IndexFunc(verbs, func(c *cobra.Command) bool { return c.Name() == verb }); i >= 0 {
			return verbs[i]
		}
		return nil
	}
	if get := has("get"); get != nil && has("describe") == nil && strings.HasSuffix(get.Use, "...") {
		cmd.AddCommand(a.describeCommand(use, get))
	}
	return cmd
}

// describeCommand is get with every field told, for nouns that have no words of their own for it.
func (a *App) describeCommand(noun string, get *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use: strings.Replace(get.Use, "get", "describe", 1), Short: get.Short + " in detail", Args: get.Args, ValidArgsFunction: get.ValidArgsFunction,
		Example: Examples(ExampleLine{"Show all fields", noun + " describe NAME"},
			ExampleLine{"Print all fields as YAML", noun + " describe NAME -o yaml"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.IsDescribing = true
			return get.RunE(cmd, args)
		},
	}
}

// SuggestWord is the word that was perhaps meant.
func SuggestWord(word string, candidates []string) string { return spelling.Suggest(word, candidates) }

// FlagError answers what the flag parser did not understand.
func (a *App) FlagError(cmd *cobra.Command, err error) error {
	a.FlagSet = cmd.Flags()
	text, _, _ := strings.Cut(err.Error(), ": strconv.") // the parser's own words say nothing to a person
	f := failure.Usage("invalid_flag", "%s: %s", cmd.CommandPath(), text)
	path := strings.Fields(cmd.CommandPath())[1:]
	f.Try = a.CommandLine(append(path, "--help")...)
	name, ok := strings.CutPrefix(err.Error(), "unknown flag: --")
	if ok && name == "dry-run" {
		if no := a.noDryRun(path); no != nil {
			return no
		}
	}
	if ok {
		f.Reason = "unknown_flag"
		f.Message = fmt.Sprintf("%s has no flag --%s", cmd.CommandPath(), name)
		if near := SuggestWord(name, flagNames(cmd)); near != "" {
			f.Message += fmt.Sprintf("; did you mean --%s?", near)
		}
	}
	return f
}

// WantArgs checks the number of names; what is their word for the message. max
// below 0 is any number.
func (a *App) WantArgs(lowest, highest int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		a.FlagSet = cmd.Flags()
		path := strings.Fields(cmd.CommandPath())[1:]
		help := a.CommandLine(append(path, "--help")...)
		for _, arg := range args {
			if arg == "" {
				return failure.Usage("empty_argument", "%s: the %s is empty", cmd.CommandPath(), what).WithTry(help)
			}
		}
		switch {
		case len(args) < lowest:
			return failure.Usage("missing_argument", "%s requires the %s", cmd.CommandPath(), what).WithTry(help)
		case highest == 0 && len(args) > 0:
			return failure.Usage("too_many_arguments", "%s takes no arguments, but got %q", cmd.CommandPath(), args[0]).WithTry(help)
		case highest >= 0 && len(args) > highest:
			return failure.Usage("too_many_arguments", "%s: unexpected argument %q", cmd.CommandPath(), args[highest]).WithTry(help)
		}
		return nil
	}
}

// ParsePairs parses k=v pairs of a repeated flag.
func ParsePairs(flag string, pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		k, v, ok := strings.Cut(p, "=")
		if !ok || k == "" {
			return nil, failure.Usage("invalid_flag", "--%s must be key=value, not %q", flag, p)
		}
		if old, is := m[k]; is && old != v {
			return nil, failure.Usage("invalid_flag", "--%s sets %q twice, to %q and to %q", flag, k, old, v)
		}
		m[k] = v
	}
	return m, nil
}

// ParseLabels is ParsePairs that takes a=1,b=2 for two, as kubectl does. Its other
// comparisons are refused: they would match nothing, without a word.
func ParseLabels(flag string, given []string) (map[string]string, error) {
	var pairs []string
	for _, g := range given {
		parts := strings.Split(g, ",")
		if slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(p, "=") }) {
			parts = []string{g} // one value with commas
		}
		pairs = append(pairs, parts...)
	}
	for _, p := range pairs {
		if k, v, _ := strings.Cut(p, "="); strings.HasSuffix(k, "!") || strings.HasPrefix(v, "=") {
			return nil, failure.Usage("invalid_flag", "--%s must be key=value, not %q; for other comparisons use --filter 'labels.KEY != VALUE'",
				flag, p)
		}
	}
	return ParsePairs(flag, pairs)
}

// ReasonFlag adds --reason. Check its value with WantReason.
func ReasonFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("reason", "", "reason to record in the audit log (required)")
}

func WantReason(reason string) error {
	if strings.TrimSpace(reason) == "" {
		return failure.Usage("missing_flag", "--reason is required: it is recorded in the audit log")
	}
	return nil
}

// IsGroup reports whether a command does nothing but hold its subcommands.
func IsGroup(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.Args == nil }

func flagNames(cmd *cobra.Command) (names []string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	slices.Sort(names)
	return names
}

// ParseGeneration takes the generation as a number or as the ETag has it.
func ParseGeneration(noun, s string) (client.CallOption, error) {
	if s == "*" {
		return client.IfAny(), nil
	}
	n, err := strconv.ParseInt(strings.Trim(s, `"`), 10, 64)
	if err != nil || n < 0 {
		return nil, failure.Usage("invalid_flag", "--if-match must be * or the generation shown by `%s get -o json`, not %q", noun, s)
	}
	return client.IfGeneration(n), nil
}
