package command

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// bulkParallel is how many of several names are at work at a time.
const bulkParallel = 5

// ForEach runs do for every name, a few at a time, and collects the results in
// the order of the names. The error is nil when all went well; with one name it
// is that name's; else it says how many failed and carries each one's.
func ForEach[T any](ctx context.Context, a *App, names []string, do func(ctx context.Context, name string) (T, error)) ([]T, error) {
	return ForIndex(ctx, a, bulkParallel, names, func(ctx context.Context, i int) (T, error) { return do(ctx, names[i]) })
}

// ForIndex is ForEach by index, so many at a time: the names need not differ.
func ForIndex[T any](
	ctx context.Context, a *App, parallel int, names []string, do func(ctx context.Context, i int) (T, error),
) ([]T, error) {
	results := make([]*T, len(names))
	failures := make([]*failure.Error, len(names))
	slots := make(chan struct{}, parallel)
	var all sync.WaitGroup
	for i := range names {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			v, err := do(ctx, i)
			if err != nil {
				failures[i] = a.ExplainFailure(ctx, err)
				return
			}
			results[i] = &v
		})
	}
	all.Wait()
	var done []T
	for _, r := range results {
		if r != nil {
			done = append(done, *r)
		}
	}
	return done, JoinFailures(names, failures)
}

// JoinFailures combines the results for names into one error. failures has nil for each success.
func JoinFailures(names []string, failures []*failure.Error) error {
	var items []failure.ItemFailure
	for i, f := range failures {
		if f != nil {
			items = append(items, failure.ItemFailure{Name: names[i], Err: f})
		}
	}
	switch {
	case len(items) == 0:
		return nil
	case len(names) == 1:
		return items[0].Err
	}
	f := &failure.Error{Code: failure.CodePartial, Exit: hcp.ExitPartial, Items: items, Answered: true,
		Message: fmt.Sprintf("%d of %d failed", len(items), len(names)),
		Hint:    "see the error of each item above"}
	if len(items) == len(names) && SameExit(items) {
		f.Code, f.Reason, f.Exit = items[0].Err.Code, "all_failed", items[0].Err.ExitCode()
		f.Message = fmt.Sprintf("all %d failed", len(names))
	}
	return f
}

func SameExit(items []failure.ItemFailure) bool {
	for _, it := range items[1:] {
		if it.Err.ExitCode() != items[0].Err.ExitCode() {
			return false
		}
	}
	return true
}

// ShowPartial prints what went well before the failure of the rest is told. In
// machine-readable forms a failed command leaves stdout empty.
func ShowPartial[T any](a *App, l Listing[T], done []T, names int, err error) error {
	return showUntypedPartial(a, untypedListing(l), UntypedItems(done), names, err)
}

func showUntypedPartial(a *App, l Listing[any], done []any, names int, err error) error {
	if err != nil && (a.IsDocument() || a.Global.Output == FormatJSONLines) {
		if f, ok := errors.AsType[*failure.Error](err); ok && len(done) > 0 {
			f.Details = map[string]any{"succeeded": namesOf(l, done)}
		}
		return err
	}
	if showErr := showUntypedResults(a, l, done, names); showErr != nil {
		return showErr
	}
	return err
}

func namesOf(l Listing[any], items []any) []string {
	var names []string
	for _, it := range items {
		names = append(names, l.Name(it))
	}
	return names
}
