package command

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// Reader shows a kind of thing: its list, single ones by name, and the names there are. Tenants and
// operators may have one each, as they see different things.
type Reader interface {
	showList(ctx context.Context, isWatched bool) error
	showSome(ctx context.Context, names []string) error
	Words(ctx context.Context, prefix string) ([]string, error)
}

// Reads is the reader of one listing. get is nil where the API has no read of one.
type Reads[T any] struct {
	App     *App
	Noun    string
	Listing Listing[T]
	List    func(ctx context.Context) (v1.Page[T], error)
	Get     GetFunc[T]
}

func (r Reads[T]) showList(ctx context.Context, isWatched bool) error {
	if isWatched {
		return WatchList(ctx, r.App, r.Noun, r.Listing, r.List)
	}
	page, err := r.List(ctx)
	if err != nil {
		return r.App.About(r.Noun, "", "list").Failed(err)
	}
	return ShowMany(r.App, r.Listing, page.Items)
}

func (r Reads[T]) showSome(ctx context.Context, names []string) error {
	return GetAll(ctx, r.App, r.Noun, r.Listing, names, r.one)
}

// OfOps binds a read of operators to the server of this run.
func OfOps[T any](a *App, list func(*client.Ops, context.Context) (v1.Page[T], error)) func(context.Context) (v1.Page[T], error) {
	return func(ctx context.Context) (v1.Page[T], error) {
		o, err := a.Ops()
		if err != nil {
			return v1.Page[T]{}, err
		}
		return list(o, ctx)
	}
}

// OfProject binds a read of tenants to the project of this run.
func OfProject[T any](a *App, list func(*client.Project, context.Context) (v1.Page[T], error)) func(context.Context) (v1.Page[T], error) {
	return func(ctx context.Context) (v1.Page[T], error) {
		p, err := a.Project()
		if err != nil {
			return v1.Page[T]{}, err
		}
		return list(p, ctx)
	}
}

func OneOfOps[T any](a *App, get func(*client.Ops, context.Context, string) (T, error)) GetFunc[T] {
	return func(ctx context.Context, name string) (v T, err error) {
		o, err := a.Ops()
		if err != nil {
			return v, err
		}
		return get(o, ctx, name)
	}
}

func OneOfProject[T any](a *App, get func(*client.Project, context.Context, string) (T, error)) GetFunc[T] {
	return func(ctx context.Context, name string) (v T, err error) {
		p, err := a.Project()
		if err != nil {
			return v, err
		}
		return get(p, ctx, name)
	}
}

// sides chooses between what tenants and what operators see; ops may be nil.
func (a *App) sides(tenant, ops Reader) (Reader, error) {
	if ops == nil {
		return tenant, nil
	}
	isOps, err := a.IsOps()
	if isOps {
		return ops, err
	}
	return tenant, err
}

// ListCommand returns a list command that reads through tenant or ops, depending on the user's token.
func (a *App) ListCommand(short string, tenant, ops Reader, list ...ExampleLine) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: short, Args: a.WantArgs(0, 0, ""), Example: Examples(list...)}
	isWatched := WatchFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		r, err := a.sides(tenant, ops)
		if err != nil {
			return err
		}
		return r.showList(cmd.Context(), *isWatched)
	}
	return cmd
}

// GetCommand is ListCommand for get.
func (a *App) GetCommand(noun, short string, tenant, ops Reader, list ...ExampleLine) *cobra.Command {
	return &cobra.Command{
		Use: "get " + display.Upper(noun) + "...", Aliases: []string{"show"}, Short: short, Args: a.WantArgs(1, -1, noun),
		Example: Examples(list...),
		ValidArgsFunction: a.CompleteMany(func(ctx context.Context, prefix string) ([]string, error) {
			r, err := a.sides(tenant, ops)
			if err != nil {
				return nil, err
			}
			return r.Words(ctx, prefix)
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.sides(tenant, ops)
			if err != nil {
				return err
			}
			return r.showSome(cmd.Context(), args)
		},
	}
}

// one reads an item by its own route. It searches the list instead if the server is too old to have that route,
// or if several items have the name, so that the error can show their IDs.
func (r Reads[T]) one(ctx context.Context, name string) (T, error) {
	if r.Get != nil {
		v, err := r.Get(ctx, name)
		if err == nil || !slices.Contains([]string{"no_route", "method_not_allowed", "ambiguous"}, hcp.AsError(err).Reason) {
			return v, err
		}
	}
	return r.search(ctx, name)
}

func (r Reads[T]) search(ctx context.Context, name string) (found T, err error) {
	page, err := r.List(ctx)
	if err != nil {
		return found, err
	}
	var ids []string
	name = canonicalRef(name)
	for _, it := range page.Items {
		id, isName := idOf(it), r.Listing.Name(it) == name || r.Listing.Columns[0].Cell(r.App, it) == name
		if id == name {
			return it, nil
		}
		if isName {
			found, ids = it, append(ids, id)
		}
	}
	switch len(ids) {
	case 0:
		return found, hcp.NotFound(r.Noun)
	case 1:
		return found, nil
	}
	return found, failure.Usage("ambiguous", "there are %d %s named %s: %s; use an ID from %s list -o wide",
		len(ids), r.Listing.Noun, name, ShownNames(ids), r.Noun)
}

// Words offers the names of the list for completion.
func (r Reads[T]) Words(ctx context.Context, _ string) ([]string, error) {
	page, err := r.List(ctx)
	return listingWords(page.Items, err, r.Listing)
}

// idOf is the field id that things of the API have.
func idOf(item any) string {
	var named struct{ ID string }
	if b, err := json.Marshal(item); err != nil || json.Unmarshal(b, &named) != nil {
		return ""
	}
	return named.ID
}
