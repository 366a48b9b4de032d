package command

import (
	"context"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// The catalogue nouns (image, flavor, zone, cluster, org, project) are alike:
// list, get, delete and the like need no job. Their commands are made here.

// GetFunc reads one thing by name, id or LRN.
type GetFunc[T any] func(ctx context.Context, name string) (T, error)

// GetAll reads and prints the named resources. One failure does not stop the others.
func GetAll[T any](ctx context.Context, a *App, noun string, l Listing[T], names []string, get GetFunc[T]) error {
	if _, err := a.SignedIn(); err != nil {
		return err
	}
	items, err := ForEach(ctx, a, Unique(names), func(ctx context.Context, name string) (T, error) {
		v, err := get(ctx, name)
		if err != nil {
			return v, a.About(noun, name, "get").Failed(err)
		}
		return v, nil
	})
	return ShowPartial(a, l, items, len(names), err)
}

// ListPage prints a list that is one page.
func ListPage[T any](a *App, noun string, l Listing[T], page v1.Page[T], err error) error {
	if err != nil {
		return a.About(noun, "", "list").Failed(err)
	}
	return ShowMany(a, l, page.Items)
}

// Key is the idempotency key of a mutation without a job.
func (a *App) Key(flag *string) string {
	if *flag == "" {
		*flag = uuid.NewString()
	}
	return *flag
}

// KeyFlag adds --idempotency-key. A command with this flag also gets --dry-run.
func KeyFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("idempotency-key", "", "key that makes it safe to repeat this request (default: random)")
}

// Changed is what a change without a job answers: the thing, or why not.
func Changed[T any](a *App, noun, name, verb, key string, l Listing[T], v T, err error) error {
	if err != nil {
		return a.About(noun, name, verb).WithKey(key).Failed(err)
	}
	return ShowOne(a, l, v)
}

// ChangeFunc changes one thing and returns it.
type ChangeFunc[T any] func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (T, error)

// ChangeCommand is a verb of operators that takes nothing but names.
func ChangeCommand[T any](
	a *App, noun, verb, short string, l Listing[T], complete WordsFunc, change ChangeFunc[T], list ...ExampleLine,
) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " " + display.Upper(noun) + "...", Short: short, Args: a.WantArgs(1, -1, noun), Example: Examples(list...),
		ValidArgsFunction: a.CompleteMany(complete),
	}
	flag := KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := ForEach(cmd.Context(), a, Unique(args), func(ctx context.Context, name string) (T, error) {
			v, err := change(ctx, o, name, client.WithKey(key))
			if err != nil {
				return v, a.About(noun, name, verb).WithKey(key).Failed(err)
			}
			return v, nil
		})
		return ShowPartial(a, l, items, len(args), err)
	}
	return cmd
}

// Removed is what a delete without a job answers.
type Removed struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted"`
	DryRun  bool   `json:"dry_run,omitempty"` // it would be
}

// Gone is the answer to a delete of that name.
func (a *App) Gone(name string) Removed { return Removed{name, !a.IsDryRun, a.IsDryRun} }

var RemovedListing = Listing[Removed]{Noun: "resources", Name: func(r Removed) string { return r.Name }, Columns: []Column[Removed]{
	{Head: "NAME", Keep: true, Cell: func(_ *App, r Removed) string { return r.Name }},
	{Head: "STATE", State: true, Cell: func(_ *App, r Removed) string {
		if r.DryRun {
			return "would be deleted"
		}
		return "deleted"
	}},
}}

type DeleteFunc func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error

// DeleteCommand returns an operator's delete that has no job. Its confirmation prompt shows consequence.
func (a *App) DeleteCommand(noun, short, consequence string, complete WordsFunc, remove DeleteFunc, list ...ExampleLine) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete " + display.Upper(noun) + "...", Aliases: []string{"rm"}, Short: short, Args: a.WantArgs(1, -1, noun),
		Example:           Examples(list...),
		ValidArgsFunction: a.CompleteMany(complete),
	}
	flag := KeyFlag(cmd)
	yes := ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, noun+" delete", args, noun, consequence); err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := ForEach(cmd.Context(), a, Unique(args), func(ctx context.Context, name string) (Removed, error) {
			if err := remove(ctx, o, name, client.WithKey(key)); err != nil {
				return Removed{}, a.About(noun, name, "delete").WithKey(key).Failed(err)
			}
			return a.Gone(name), nil
		})
		return ShowPartial(a, RemovedListing, items, len(args), err)
	}
	return cmd
}

// ShowItem prints the result of reading one item.
func ShowItem[T any](a *App, noun, name string, l Listing[T], v T, err error) error {
	if err != nil {
		return a.About(noun, name, "get").Failed(err)
	}
	return ShowOne(a, l, v)
}
