package command

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// MaxPage is how much is asked for at once: half of what the API gives, so that
// the first row is there soon.
const MaxPage = 500

// PageSize asks for no more than is wanted.
func PageSize(limit int) int {
	if limit > 0 && limit < MaxPage {
		return limit
	}
	return MaxPage
}

// Collect walks a list; a limit of 0 is all of it.
func Collect[T any](items iter.Seq2[T, error], limit int) ([]T, error) {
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

// SearchFlags are the filter and the order of a list that the server applies.
type SearchFlags struct {
	Filter, sort string
	fields       []string // that the server sorts by
}

func (a *App) AddSearchFlags(cmd *cobra.Command, fields ...string) *SearchFlags {
	f := &SearchFlags{fields: fields}
	cmd.Flags().StringVar(&f.Filter, "filter", "", "filter by an expression, such as 'state = running AND labels.tier = web'")
	cmd.Flags().StringVar(&f.sort, "sort", "", "sort by "+strings.Join(fields, " or ")+", or by any field with --limit 0; use -FIELD for descending order (default -created_at)")
	a.CompleteFlag(cmd, "sort", func(context.Context, string) ([]string, error) {
		words := slices.Clone(fields)
		for _, field := range fields {
			words = append(words, "-"+field)
		}
		return words, nil
	})
	return f
}

// Order is the server's word for --sort. By any other field hcpctl sorts itself, which
// takes the whole list.
func (f *SearchFlags) Order(a *App, limit int) (string, error) {
	if f.sort == "" {
		return "", nil
	}
	field, isDown := strings.CutPrefix(f.sort, "-")
	switch {
	case slices.Contains(f.fields, field):
	case limit == 0:
		a.Global.sort = f.sort
		return "", nil
	default:
		return "", failure.Usage("invalid_flag", "--sort must be %s, optionally prefixed with -; other fields require --limit 0",
			strings.Join(f.fields, " or "))
	}
	if isDown {
		field += " desc"
	}
	return field, nil
}
