package command

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// WordsOf makes completion words of items: a word and its remark each.
func WordsOf[T any](items []T, err error, of func(T) (word, remark string)) ([]string, error) {
	if err != nil {
		return nil, err
	}
	var words []string
	for _, it := range items {
		word, remark := of(it)
		if remark != "" {
			word += "\t" + remark
		}
		words = append(words, word)
	}
	return words, nil
}

func listingWords[T any](items []T, err error, l Listing[T]) ([]string, error) {
	return nameWords(items, err, l.Name)
}

func nameWords[T any](items []T, err error, name func(T) string) ([]string, error) {
	return WordsOf(items, err, func(v T) (string, string) { return name(v), "" })
}

// OpsWords returns the names in an operator's list, for completion.
func OpsWords[T any](
	ctx context.Context, a *App, list func(*client.Ops, context.Context) (v1.Page[T], error), l Listing[T],
) ([]string, error) {
	return opsNameWords(ctx, a, list, l.Name)
}

func opsNameWords[T any](
	ctx context.Context, a *App, list func(*client.Ops, context.Context) (v1.Page[T], error), name func(T) string,
) ([]string, error) {
	o, err := a.Ops()
	if err != nil {
		return nil, err
	}
	page, err := list(o, ctx)
	return nameWords(page.Items, err, name)
}
