package guest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

type object = map[string]any

const mechanism = "SCRAM-SHA-256"

// MongoDB's error codes.
const codeIllegalOperation, codeAlreadyInitialized, codeNotYetInitialized, codeNotWritablePrimary = 20, 23, 94, 10107

func hasCode(err error, codes ...int) bool {
	refusal, isRefusal := errors.AsType[mongo.ServerError](err)
	return isRefusal && slices.ContainsFunc(codes, refusal.HasErrorCode)
}

// key is the password with which members, and their agents, log in.
func key(s *member.Spec) string { return member.Digest("mongodb", s.Secret) }

func hostOf(name string) string { return fmt.Sprint(name, ":", mongodb.Port) }

type dialer agent.Dial

func (d dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return d(ctx, network, address)
}

// open returns a client of one member.
func (e *engine) open(s *member.Spec, ip string) (*mongo.Client, error) {
	config := s.ClientTLS.Clone()
	config.Certificates = nil // The client outlives them.
	return mongo.Connect(options.Client().
		SetHosts([]string{hostOf(ip)}).
		SetDirect(true).
		SetDialer(dialer(e.dial)).
		SetTLSConfig(config).
		SetAuth(options.Credential{AuthMechanism: mechanism, AuthSource: "local", Username: "__system", Password: key(s)}).
		SetServerSelectionTimeout(5 * time.Second))
}

func (e *engine) connect(s *member.Spec) (err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.client == nil {
		e.client, err = e.open(s, "127.0.0.1")
	}
	return err
}

func (e *engine) server() *mongo.Client {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.client
}

// command takes names and values in turn. The first name is the command's.
func command(name string, value any, more ...any) bson.D {
	d := bson.D{{Key: name, Value: value}}
	for pair := range slices.Chunk(more, 2) {
		d = append(d, bson.E{Key: fmt.Sprint(pair[0]), Value: pair[1]})
	}
	return d
}

// run sends a command to this member's server, and decodes the answer unless that is nil.
func (e *engine) run(ctx context.Context, command bson.D, answer any) error {
	return run(ctx, e.server(), command, answer)
}

func run(ctx context.Context, client *mongo.Client, command bson.D, answer any) error {
	return runIn(ctx, client.Database("admin"), command, answer)
}

// runIn also fails for a write error.
func runIn(ctx context.Context, db *mongo.Database, command bson.D, answer any) error {
	result := db.RunCommand(ctx, command)
	if answer == nil {
		return result.Err()
	}
	return result.Decode(answer)
}
