//go:build linux

package enginetest_test

import (
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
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

// rollOplog writes until the primary has dropped every entry that it has now.
func rollOplog(g *group) {
	c := login(g, contract.Admin)
	since := c.run(g, "admin", `{"hello": 1}`).Lookup("operationTime")
	filler := strings.Repeat("x", 8<<20)
	g.Eventually("the oplog to drop entries", func() bool {
		_, err := c.App("filler").InsertOne(g.T.Context(), bson.M{"text": filler})
		must(g.T, err)
		must(g.T, c.App("filler").Drop(g.T.Context()))
		oldest := c.run(g, "admin", `{"serverStatus": 1, "oplog": 1}`).Lookup("oplog", "earliestOptime")
		first, _ := oldest.Timestamp()
		needed, _ := since.Timestamp()
		return first > needed
	})
}
