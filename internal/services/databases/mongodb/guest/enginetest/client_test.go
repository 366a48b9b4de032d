//go:build linux

package enginetest_test

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
)

type group = membertest.Group

var must = membertest.Must

func newGroup(t *testing.T, size int) *group {
	enginetest.SupplyMongod(t)
	return membertest.NewGroup(t, mongodb.Engine(), enginetest.Connect, size)
}

type client struct{ enginetest.Client }

func login(g *group, user string) client {
	c, err := enginetest.Connect(g.T.Context(), g.Login(membertest.Login{User: user}))
	must(g.T, err)
	g.T.Cleanup(c.Close)
	return client{c.(enginetest.Client)}
}

// try runs a command in extended JSON.
func (c client) try(g *group, db, command string) (bson.Raw, error) {
	var parsed bson.D
	must(g.T, bson.UnmarshalExtJSON([]byte(command), false, &parsed))
	return c.Database(db).RunCommand(g.T.Context(), parsed).Raw()
}

func (c client) run(g *group, db, command string) bson.Raw {
	g.T.Helper()
	answer, err := c.try(g, db, command)
	must(g.T, err)
	return answer
}
