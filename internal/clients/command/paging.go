package cli

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// maxPage is how much is asked for at once: half of what the API gives, so that
// the first row is there soon.
const maxPage = 500

// pageSize asks for no more than is wanted.
func pageSize(limit int) int {
	if limit > 0 && limit < maxPage {
		return limit
	}
	return maxPage
}

// collect walks a list; a limit of 0 is all of it.
func collect[T any](items iter.Seq2[T, error], limit int) ([]T, error) {
	var out []T
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		out = append(out, item)
		if limit > 0 && len(out) >= limit {
			break
		}
	}
	return out, nil
}

// searchFlags are the filter and the order of a list that the server applies.
type searchFlags struct {
	filter, sort string
	fields       []string // that the server sorts by
}

func (a *app) addSearchFlags(cmd *cobra.Command, fields ...string) *searchFlags {
	f := &searchFlags{fields: fields}
	cmd.Flags().StringVar(&f.filter, "filter", "", "filter by an expression, such as 'state = running AND labels.tier = web'")
	cmd.Flags().StringVar(&f.sort, "sort", "", "sort by "+strings.Join(fields, " or ")+", or by any field with --limit 0; use -FIELD for descending order (default -created_at)")
	a.completeFlag(cmd, "sort", func(context.Context, string) ([]string, error) {
		words := slices.Clone(fields)
		for _, field := range fields {
			words = append(words, "-"+field)
		}
		return words, nil
	})
	return f
}

// order is the server's word for --sort. By any other field hcpctl sorts itself, which
// takes the whole list.
func (f *searchFlags) order(a *app, limit int) (string, error) {
	if f.sort == "" {
		return "", nil
	}
	field, isDown := strings.CutPrefix(f.sort, "-")
	switch {
	case slices.Contains(f.fields, field):
	case limit == 0:
		a.global.sort = f.sort
		return "", nil
	default:
		return "", usage("invalid_flag", "--sort must be %s, optionally prefixed with -; other fields require --limit 0", strings.Join(f.fields, " or "))
	}
	if isDown {
		field += " desc"
	}
	return field, nil
}
