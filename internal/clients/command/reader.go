package cli

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// reader shows a kind of thing: its list, single ones by name, and the names there are. Tenants and
// operators may have one each, as they see different things.
type reader interface {
	showList(ctx context.Context, isWatched bool) error
	showSome(ctx context.Context, names []string) error
	words(ctx context.Context, prefix string) ([]string, error)
}

// reads is the reader of one listing. get is nil where the API has no read of one.
type reads[T any] struct {
	a    *app
	noun string
	l    listing[T]
	list func(ctx context.Context) (v1.Page[T], error)
	get  getFunc[T]
}

func (r reads[T]) showList(ctx context.Context, isWatched bool) error {
	if isWatched {
		return watchList(ctx, r.a, r.noun, r.l, r.list)
	}
	page, err := r.list(ctx)
	if err != nil {
		return r.a.about(r.noun, "", "list").failed(err)
	}
	return showMany(r.a, r.l, page.Items)
}

func (r reads[T]) showSome(ctx context.Context, names []string) error {
	return getAll(ctx, r.a, r.noun, r.l, names, r.one)
}

// ofOps binds a read of operators to the server of this run.
func ofOps[T any](a *app, list func(*client.Ops, context.Context) (v1.Page[T], error)) func(context.Context) (v1.Page[T], error) {
	return func(ctx context.Context) (v1.Page[T], error) {
		o, err := a.ops()
		if err != nil {
			return v1.Page[T]{}, err
		}
		return list(o, ctx)
	}
}

// ofProject binds a read of tenants to the project of this run.
func ofProject[T any](a *app, list func(*client.Project, context.Context) (v1.Page[T], error)) func(context.Context) (v1.Page[T], error) {
	return func(ctx context.Context) (v1.Page[T], error) {
		p, err := a.project()
		if err != nil {
			return v1.Page[T]{}, err
		}
		return list(p, ctx)
	}
}

func oneOfOps[T any](a *app, get func(*client.Ops, context.Context, string) (T, error)) getFunc[T] {
	return func(ctx context.Context, name string) (v T, err error) {
		o, err := a.ops()
		if err != nil {
			return v, err
		}
		return get(o, ctx, name)
	}
}

func oneOfProject[T any](a *app, get func(*client.Project, context.Context, string) (T, error)) getFunc[T] {
	return func(ctx context.Context, name string) (v T, err error) {
		p, err := a.project()
		if err != nil {
			return v, err
		}
		return get(p, ctx, name)
	}
}

// sides chooses between what tenants and what operators see; ops may be nil.
func (a *app) sides(tenant, ops reader) (reader, error) {
	if ops == nil {
		return tenant, nil
	}
	isOps, err := a.isOps()
	if isOps {
		return ops, err
	}
	return tenant, err
}

func (a *app) listCommand(short string, tenant, ops reader, list ...example) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: short, Args: a.wantArgs(0, 0, ""), Example: examples(list...)}
	isWatched := watchFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		r, err := a.sides(tenant, ops)
		if err != nil {
			return err
		}
		return r.showList(cmd.Context(), *isWatched)
	}
	return cmd
}

func (a *app) getCommand(noun, short string, tenant, ops reader, list ...example) *cobra.Command {
	return &cobra.Command{
		Use: "get " + upper(noun) + "...", Aliases: []string{"show"}, Short: short, Args: a.wantArgs(1, -1, noun), Example: examples(list...),
		ValidArgsFunction: a.completeMany(func(ctx context.Context, prefix string) ([]string, error) {
			r, err := a.sides(tenant, ops)
			if err != nil {
				return nil, err
			}
			return r.words(ctx, prefix)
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
func (r reads[T]) one(ctx context.Context, name string) (T, error) {
	if r.get != nil {
		v, err := r.get(ctx, name)
		if err == nil || !slices.Contains([]string{"no_route", "method_not_allowed", "ambiguous"}, hcp.AsError(err).Reason) {
			return v, err
		}
	}
	return r.search(ctx, name)
}

func (r reads[T]) search(ctx context.Context, name string) (found T, err error) {
	page, err := r.list(ctx)
	if err != nil {
		return found, err
	}
	var ids []string
	name = canonicalRef(name)
	for _, it := range page.Items {
		id, isName := idOf(it), r.l.name(it) == name || r.l.columns[0].cell(r.a, it) == name
		if id == name {
			return it, nil
		}
		if isName {
			found, ids = it, append(ids, id)
		}
	}
	switch len(ids) {
	case 0:
		return found, hcp.NotFound(r.noun)
	case 1:
		return found, nil
	}
	return found, usage("ambiguous", "there are %d %s named %s: %s; use an ID from %s list -o wide",
		len(ids), r.l.noun, name, shownNames(ids), r.noun)
}

// words offers the names of the list for completion.
func (r reads[T]) words(ctx context.Context, _ string) ([]string, error) {
	page, err := r.list(ctx)
	return listingWords(page.Items, err, r.l)
}

// idOf is the field id that things of the API have.
func idOf(item any) string {
	var named struct{ ID string }
	if b, err := json.Marshal(item); err != nil || json.Unmarshal(b, &named) != nil {
		return ""
	}
	return named.ID
}
