//go:build linux

package enginetest_test

import (
	"os"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
)

func TestThroughput(t *testing.T) {
	if os.Getenv("HCP_BENCH") != "" { // Otherwise Throughput skips it, and make test needs no mongod.
		enginetest.SupplyMongod(t)
	}
	membertest.Throughput(t, mongodb.Engine(), enginetest.Connect, setUpByHand)
}

// setUpByHand starts a replica set with TLS, a key file and otherwise the defaults.
func setUpByHand(g *group) (primary string) {
	const key = "byhandbyhand"
	const start = `install -d -o mongodb /srv/data/by-hand && echo ` + key + ` | install -o mongodb -m 600 /dev/stdin /run/by-hand.key &&
		systemd-run --unit=by-hand --uid=mongodb --property=NetworkNamespacePath=/run/netns/tenant --property=LimitNOFILE=64000 \
		/opt/mongodb/bin/mongod --dbpath /srv/data/by-hand --replSet hand \
		--bind_ip 0.0.0.0 --port ` + membertest.ByHandPort + ` --keyFile /run/by-hand.key --tlsMode requireTLS \
		--tlsCertificateKeyFile ` + member.IdentityFile + ` --tlsCAFile ` + member.CAFile + ` --tlsAllowConnectionsWithoutCertificates`
	var members bson.A
	for i, m := range g.Members {
		m.Run("exec", "sh", "-c", start)
		members = append(members, bson.M{"_id": i, "host": m.Name + ":" + membertest.ByHandPort})
	}
	first := g.Login(membertest.Login{Host: g.Members[0].Address})
	system, err := mongo.Connect(options.Client().SetHosts([]string{first.Host + ":" + membertest.ByHandPort}).SetDirect(true).
		SetDialer(enginetest.Dialer(first)).SetTLSConfig(first.TLS).
		SetAuth(options.Credential{AuthSource: "local", Username: "__system", Password: key, AuthMechanism: "SCRAM-SHA-256"}))
	must(g.T, err)
	defer enginetest.Client{Client: system}.Close()
	for _, command := range []bson.D{
		{{Key: "replSetInitiate", Value: bson.M{"_id": "hand", "members": members}}},
		{{Key: "createUser", Value: first.User}, {Key: "pwd", Value: first.Password}, {Key: "roles", Value: bson.A{"readWriteAnyDatabase"}}},
	} {
		g.Eventually(command[0].Key, func() bool { return system.Database("admin").RunCommand(g.T.Context(), command).Err() == nil })
	}
	return first.Host
}
