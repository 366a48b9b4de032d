package enginetest

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
)

// SupplyMongod gives the image build the mongod on PATH, as an operator would, or skips the test.
func SupplyMongod(t testing.TB) {
	testenv.NeedTools(t, "mongod")
	path, err := exec.LookPath("mongod")
	membertest.Must(t, errors.Join(err, os.Setenv("HCP_MONGOD", path)))
}

// Client is a membertest.Client.
type Client struct{ *mongo.Client }

// Dialer connects as a login says.
type Dialer membertest.Login

// DialContext implements options.ContextDialer.
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return d.Dial(ctx, network, address)
}

// Connect uses the options that the manual gives.
func Connect(_ context.Context, l membertest.Login) (membertest.Client, error) {
	c, err := mongo.Connect(options.Client().ApplyURI("mongodb://" + l.Host + "/?directConnection=true").
		SetDialer(Dialer(l)).SetTLSConfig(l.TLS).SetAuth(options.Credential{Username: l.User, Password: l.Password}))
	return Client{c}, err
}

// App returns a collection of that logical database.
func (c Client) App(collection string) *mongo.Collection {
	return c.Database("app").Collection(collection)
}

// Prepare implements membertest.Client.
func (c Client) Prepare(ctx context.Context) error {
	return c.Database("app").CreateCollection(ctx, "ledger")
}

// Insert implements membertest.Client.
func (c Client) Insert(ctx context.Context, n int) error {
	_, err := c.App("ledger").InsertOne(ctx, bson.M{"_id": n})
	return err
}

// Rows implements membertest.Client.
func (c Client) Rows(ctx context.Context) (rows []int, err error) {
	err = c.App("ledger").Distinct(ctx, "_id", bson.M{}).Decode(&rows)
	return rows, err
}

// Close does not wait for a server that is gone.
func (c Client) Close() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.Disconnect(ctx)
}
