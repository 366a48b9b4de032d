package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// example is one line of a command's examples: what it is for, and the words
// after hcpctl.
type example struct{ what, line string }

func examples(list ...example) string {
	var b strings.Builder
	for i, e := range list {
		if i > 0 {
			b.WriteString("\n\n")
		}
		b.WriteString("  # " + e.what + "\n  hcpctl " + e.line)
	}
	return b.String()
}

// group is a noun: it only holds verbs.
func (a *app) group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return a.unknownCommand(cmd, args)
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
func (a *app) describeCommand(noun string, get *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use: strings.Replace(get.Use, "get", "describe", 1), Short: get.Short + " in detail", Args: get.Args, ValidArgsFunction: get.ValidArgsFunction,
		Example: examples(example{"Show all fields", noun + " describe NAME"}, example{"Print all fields as YAML", noun + " describe NAME -o yaml"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.isDescribing = true
			return get.RunE(cmd, args)
		},
	}
}

// suggestWord is the word that was perhaps meant.
func suggestWord(word string, candidates []string) string { return spelling.Suggest(word, candidates) }

// flagError answers what the flag parser did not understand.
func (a *app) flagError(cmd *cobra.Command, err error) error {
	a.flagSet = cmd.Flags()
	text, _, _ := strings.Cut(err.Error(), ": strconv.") // the parser's own words say nothing to a person
	f := usage("invalid_flag", "%s: %s", cmd.CommandPath(), text)
	path := strings.Fields(cmd.CommandPath())[1:]
	f.Try = a.commandLine(append(path, "--help")...)
	name, ok := strings.CutPrefix(err.Error(), "unknown flag: --")
	if ok && name == "dry-run" {
		if no := a.noDryRun(path); no != nil {
			return no
		}
	}
	if ok {
		f.Reason = "unknown_flag"
		f.Message = fmt.Sprintf("%s has no flag --%s", cmd.CommandPath(), name)
		if near := suggestWord(name, flagNames(cmd)); near != "" {
			f.Message += fmt.Sprintf("; did you mean --%s?", near)
		}
	}
	return f
}

// wantArgs checks the number of names; what is their word for the message. max
// below 0 is any number.
func (a *app) wantArgs(lowest, highest int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		a.flagSet = cmd.Flags()
		path := strings.Fields(cmd.CommandPath())[1:]
		help := a.commandLine(append(path, "--help")...)
		for _, arg := range args {
			if arg == "" {
				return usage("empty_argument", "%s: the %s is empty", cmd.CommandPath(), what).withTry(help)
			}
		}
		switch {
		case len(args) < lowest:
			return usage("missing_argument", "%s requires the %s", cmd.CommandPath(), what).withTry(help)
		case highest == 0 && len(args) > 0:
			return usage("too_many_arguments", "%s takes no arguments, but got %q", cmd.CommandPath(), args[0]).withTry(help)
		case highest >= 0 && len(args) > highest:
			return usage("too_many_arguments", "%s: unexpected argument %q", cmd.CommandPath(), args[highest]).withTry(help)
		}
		return nil
	}
}

// parsePairs parses k=v pairs of a repeated flag.
func parsePairs(flag string, pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		k, v, ok := strings.Cut(p, "=")
		if !ok || k == "" {
			return nil, usage("invalid_flag", "--%s must be key=value, not %q", flag, p)
		}
		if old, is := m[k]; is && old != v {
			return nil, usage("invalid_flag", "--%s sets %q twice, to %q and to %q", flag, k, old, v)
		}
		m[k] = v
	}
	return m, nil
}

// parseLabels is parsePairs that takes a=1,b=2 for two, as kubectl does. Its other
// comparisons are refused: they would match nothing, without a word.
func parseLabels(flag string, given []string) (map[string]string, error) {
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
			return nil, usage("invalid_flag", "--%s must be key=value, not %q; for other comparisons use --filter 'labels.KEY != VALUE'", flag, p)
		}
	}
	return parsePairs(flag, pairs)
}
