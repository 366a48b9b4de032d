//go:build linux

package enginetest_test

import (
	"context"
	"net"
	"os"
	"os/exec"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
)

type group = membertest.Group

var must = membertest.Must

// The tests supply the mongod on PATH.
func TestMain(m *testing.M) {
	if path, err := exec.LookPath("mongod"); err == nil && os.Getenv("HCP_MONGOD") == "" {
		_ = os.Setenv("HCP_MONGOD", path)
	}
	m.Run()
}

func newGroup(t *testing.T, size int) *group {
	testenv.NeedTools(t, "mongod")
	return membertest.NewGroup(t, mongodb.Engine(), connect, size)
}

type client struct{ *mongo.Client }

type dialer membertest.Login

func (d dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return d.Dial(ctx, network, address)
}

// connect uses the options that the manual gives.
func connect(_ context.Context, l membertest.Login) (membertest.Client, error) {
	c, err := mongo.Connect(options.Client().ApplyURI("mongodb://" + l.Host + "/?directConnection=true").
		SetDialer(dialer(l)).SetTLSConfig(l.TLS).SetAuth(options.Credential{Username: l.User, Password: l.Password}))
	return client{c}, err
}

func login(g *group, user string) client {
	c, err := connect(g.T.Context(), g.Login(membertest.Login{User: user}))
	must(g.T, err)
	g.T.Cleanup(c.Close)
	return c.(client)
}

func (c client) app(collection string) *mongo.Collection {
	return c.Database("app").Collection(collection)
}

func (c client) Prepare(ctx context.Context) error {
	return c.Database("app").CreateCollection(ctx, "ledger")
}

func (c client) Insert(ctx context.Context, n int) error {
	_, err := c.app("ledger").InsertOne(ctx, bson.M{"_id": n})
	return err
}

func (c client) Rows(ctx context.Context) (rows []int, err error) {
	err = c.app("ledger").Distinct(ctx, "_id", bson.M{}).Decode(&rows)
	return rows, err
}

// Close does not wait for a server that is gone.
func (c client) Close() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.Disconnect(ctx)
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
