package command

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// respelled is a flag whose value is translated before pflag parses it. By itself, pflag reads 010 as octal and knows
// neither days nor sizes.
type respelled struct {
	pflag.Value
	translate func(string) (string, error)
}

func (r respelled) Set(s string) error {
	s, err := r.translate(s)
	if err != nil {
		return err
	}
	return r.Value.Set(s)
}

// AddSpellings makes every integer and duration flag below cmd accept the spellings of package scalar.
func AddSpellings(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		AddSpellings(c)
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "int", "int64":
			f.Value = respelled{f.Value, func(s string) (string, error) {
				n, err := scalar.Quantity(f.Name, s)
				return strconv.FormatInt(n, 10), err
			}}
		case "duration":
			f.Value = respelled{f.Value, func(s string) (string, error) {
				d, err := scalar.Duration(s)
				return d.String(), err
			}}
			if f.DefValue == "0s" {
				f.DefValue = "0" // Otherwise the help would show it as a default.
			}
		}
	})
}

// trimLists removes the spaces that people write after the commas of a list.
func trimLists(flags *pflag.FlagSet) {
	flags.Visit(func(f *pflag.Flag) {
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Value.Type() == "stringSlice" {
			items := list.GetSlice()
			for i := range items {
				items[i] = strings.TrimSpace(items[i])
			}
			_ = list.Replace(items) // A list of strings accepts any items.
		}
	})
}

// warnAboutQuotes points out quotes that the shell did not remove: typographic ones, or single ones in cmd.exe. It does
// not refuse them, because a name or description may contain them on purpose.
func (a *App) warnAboutQuotes(flags *pflag.FlagSet) {
	check := func(what string, values ...string) {
		for _, v := range values {
			if _, after, isPair := strings.Cut(v, "="); isQuoted(v) || isPair && isQuoted(after) {
				a.Warn("the quotes in " + what + " are part of the value, because the shell did not remove them")
			}
		}
	}
	check("an argument", flags.Args()...)
	flags.Visit(func(f *pflag.Flag) {
		switch list, isList := f.Value.(pflag.SliceValue); {
		case hasOwnQuotes(f.Name):
		case isList:
			check("--"+f.Name, list.GetSlice()...)
		default:
			check("--"+f.Name, f.Value.String())
		}
	})
}

// hasOwnQuotes reports whether quotes belong to the syntax of a flag's value.
func hasOwnQuotes(flag string) bool {
	switch flag {
	case "filter", "jq", "output", "deny", "data", "if-match":
		return true
	}
	return false
}

func isQuoted(s string) bool {
	return scalar.HasTypographicQuotes(s) || len(s) >= 2 && s[0] == s[len(s)-1] && (s[0] == '\'' || s[0] == '"')
}

// TimeFlag reads a time, or a duration that counts from now in the given direction, and returns it in RFC 3339.
func (a *App) TimeFlag(flag, value string, direction time.Duration) (string, error) {
	if value == "" {
		return "", nil
	}
	if d, err := scalar.Duration(value); err == nil && d > 0 {
		return a.Clock.Now().Add(direction * d).UTC().Format(time.RFC3339), nil
	}
	at, err := scalar.Time(value)
	switch {
	case err == nil:
		return at.UTC().Format(time.RFC3339Nano), nil
	case strings.Count(value, "-") >= 2:
		return "", failure.Usage("invalid_flag", "invalid value %q for --%s: %v", value, flag, err)
	}
	return "", failure.Usage("invalid_flag",
		"--%s must be a duration such as 72h or 7d, a date such as 2030-01-31, or a time such as 2030-01-31T12:00:00Z, not %q", flag, value)
}
