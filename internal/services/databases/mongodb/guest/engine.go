// Package guest runs one member of a MongoDB replica set, whose unit is in ../../image. MongoDB elects the primary, and copies
// it to an empty member. Start reading at engine.Configure and engine.Inspect.
package guest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// The files of the image know these too.
const (
	account    member.Account = "mongodb"
	unit                      = "hcp-mongod"
	program                   = "/opt/mongodb/bin/mongod"
	configFile                = member.ConfigDir + "/mongod.conf"
	keyFile                   = member.ConfigDir + "/mongod.key"
)

const (
	setName         = "hcp"
	electionTimeout = 5 * time.Second
)

type engine struct {
	dial   agent.Dial
	clk    clock.Clock
	chores *member.Chores

	serverMu   sync.Mutex // admits one that starts or stops the server.
	snapshotMu sync.Mutex
	isUnlocked atomic.Bool                 // The server has confirmed that no snapshot pauses its writes.
	spec       atomic.Pointer[member.Spec] // of the last Configure
	last       sight                       // Only Inspect uses it.

	mu          sync.Mutex
	client      *mongo.Client // nil before the first Configure
	certificate string        // that the server has loaded
}

// New returns the role.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Role {
	return member.New(member.Options{
		Engine:   &engine{dial: dial, clk: clk, chores: member.NewChores(clk, log)},
		Contract: mongodb.Engine(),
		Account:  account,
		Journal:  &member.Journal{Units: []string{unit}, Literals: regexp.MustCompile(`"(credentials|storedKey|serverKey|pwd)".*`)},
		Dial:     dial,
		Clock:    clk,
		Log:      log,
	})
}

// parameters returns all that tenants may set, because one that is no longer set must return to MongoDB's default.
func parameters(s *member.Spec) object {
	all := object{
		"allowDiskUseByDefault":                  true,
		"cursorTimeoutMillis":                    600000,
		"maxTransactionLockRequestTimeoutMillis": 5,
		"minSnapshotHistoryWindowInSeconds":      300,
		"transactionLifetimeLimitSeconds":        60,
	}
	for name, text := range s.Parameters {
		var value any
		_ = json.Unmarshal([]byte(text), &value) // The allow list has only booleans and integers.
		if number, isNumber := value.(float64); isNumber {
			value = int(number)
		}
		all[name] = value
	}
	return all
}

// oplogMiB is the log that a replica or the archive can be behind by. MongoDB's default would fill a small volume.
func oplogMiB(m member.Machine) int64 { return min(max(m.Disk/10>>20, 64), 50<<10) }

// configuration is JSON, which mongod reads as YAML.
func configuration(s *member.Spec) string {
	set := parameters(s)
	set["authenticationMechanisms"] = mechanism
	set["enableLocalhostAuthBypass"] = false
	set["indexBuildMinAvailableDiskSpaceMB"] = 100         // The default is half of the smallest volume.
	set["shutdownTimeoutMillisForSignaledShutdown"] = 1000 // The endpoint has moved by then.
	set["rollbackTimeLimitSecs"] = math.MaxInt32           // By default, a former primary crashes for good if its last writes span a day.
	if !s.IsSingle() {
		set["watchdogPeriodSeconds"] = 60 // A primary whose volume hangs would go on answering heartbeats. This is the minimum.
	}
	text, _ := json.Marshal(object{ // Its values always encode.
		"net": object{
			"bindIp":           "0.0.0.0",
			"port":             mongodb.Port,
			"unixDomainSocket": object{"enabled": false},
			"tls": object{
				"mode":                                "requireTLS",
				"certificateKeyFile":                  member.IdentityFile,
				"CAFile":                              member.CAFile,
				"allowConnectionsWithoutCertificates": true,
			},
		},
		"security":     object{"keyFile": keyFile, "javascriptEnabled": false},
		"replication":  object{"replSetName": setName, "oplogSizeMB": oplogMiB(s.Machine)},
		"storage":      object{"dbPath": member.DataDir},
		"systemLog":    object{"quiet": true},
		"setParameter": set,
	})
	return string(text)
}

// Configure implements member.Engine.
func (e *engine) Configure(ctx context.Context, s *member.Spec) error {
	e.spec.Store(s)
	if err := checkCPU(ctx); err != nil {
		return err
	}
	err := errors.Join(account.WriteFile(keyFile, key(s)), account.WriteFile(configFile, configuration(s)))
	if err := cmp.Or(err, e.connect(s)); err != nil {
		return err
	}
	if err := e.start(ctx, s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if err := e.run(ctx, command("ping", 1), nil); err != nil {
		return agent.Fault{Reason: "starting", Message: "MongoDB is starting or recovering; see the logs", IsInProgress: true}
	}
	for name, value := range parameters(s) {
		if err := e.run(ctx, command("setParameter", 1, name, value), nil); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}
	if e.certificate != s.TLS.Certificate {
		if err := e.run(ctx, command("rotateCertificates", 1), nil); err != nil {
			return err
		}
		e.certificate = s.TLS.Certificate
	}
	if s.IsFounder() {
		return e.initiate(ctx, s)
	}
	return nil
}

// initiate creates the replica set. Its members go by their names, so a new address needs no change that needs a primary.
// MongoDB refuses it while another member has data or a configuration.
func (e *engine) initiate(ctx context.Context, s *member.Spec) error {
	var members bson.A
	for i, peer := range s.Peers {
		members = append(members, object{"_id": i, "host": hostOf(peer.Name)})
	}
	settings := object{"electionTimeoutMillis": electionTimeout.Milliseconds(), "heartbeatIntervalMillis": 1000}
	err := e.run(ctx, command("replSetInitiate", object{"_id": setName, "members": members, "settings": settings}), nil)
	if err == nil || hasCode(err, codeAlreadyInitialized) {
		return nil
	}
	return agent.Fault{Reason: "waiting_for_members", Message: "the member is waiting for all others to start: " + err.Error()}
}

// Restart implements member.Engine. A primary hands over as it stops.
func (e *engine) Restart(ctx context.Context) error {
	e.serverMu.Lock()
	defer e.serverMu.Unlock()
	if err := member.Systemctl(ctx, "restart", unit); err != nil {
		return err
	}
	return e.chores.Await(ctx, 15*time.Minute, "MongoDB to start", func() (bool, error) {
		return e.run(ctx, command("ping", 1), nil) == nil, nil
	})
}

// SwitchOver implements member.Engine. It freezes the third member, which would otherwise be as likely to be elected.
func (e *engine) SwitchOver(ctx context.Context, s *member.Spec, target string) error {
	const seconds = 20
	var heir *mongo.Client
	for _, peer := range s.Peers {
		if peer.Name == s.Member {
			continue
		}
		client, err := e.open(s, peer.Address)
		if err != nil {
			return err
		}
		defer func() { _ = client.Disconnect(ctx) }()
		if peer.Name == target {
			heir = client
		} else if run(ctx, client, command("replSetFreeze", 2*seconds), nil) == nil { // It may be down.
			defer func() { _ = run(ctx, client, command("replSetFreeze", 0), nil) }()
		}
	}
	if heir == nil {
		return fmt.Errorf("%s is not a member", target)
	}
	if err := run(ctx, heir, command("replSetFreeze", 0), nil); err != nil {
		return fmt.Errorf("%s is not a replica that could take over: %w", target, err)
	}
	if err := e.run(ctx, command("replSetStepDown", seconds, "secondaryCatchUpPeriodSecs", seconds/2), nil); err != nil {
		return err
	}
	return e.chores.Await(ctx, seconds*time.Second, target+" to be elected", func() (bool, error) {
		return run(ctx, heir, command("replSetStepUp", 1), nil) == nil, nil
	})
}
