//go:build linux

package enginetest

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
)

// try runs statements in one session of admin, up to the first error.
func try(g *membertest.Group, statements ...string) error {
	return g.As(membertest.Login{}, func(c membertest.Client, ctx context.Context) error {
		for _, statement := range statements {
			if err := c.(Session).Exec(ctx, statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
		return nil
	})
}

func run(g *membertest.Group, statements ...string) {
	g.T.Helper()
	membertest.Must(g.T, try(g, statements...))
}

// value returns the result of a query, or its error as a text.
func value(g *membertest.Group, query string) (result string) {
	err := g.As(membertest.Login{}, func(c membertest.Client, ctx context.Context) error {
		return c.(Session).QueryRowContext(ctx, query).Scan(&result)
	})
	if err != nil {
		return err.Error()
	}
	return result
}

func wantValue(g *membertest.Group, query, want string) {
	g.T.Helper()
	if got := value(g, query); got != want {
		g.T.Errorf("%s gives %q, want %q", query, got, want)
	}
}
