package guest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/writeconcern"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// stateCollection is in the database config, where no role of a tenant lets it write to it.
const stateCollection = "hcp"

// Reconcile implements member.Engine. Nothing waits for a replica before writes are blocked, because writes that wait take space too.
func (e *engine) Reconcile(ctx context.Context, s *member.Spec) error {
	states := e.server().Database("config").Collection(stateCollection, options.Collection().SetWriteConcern(writeconcern.W1()))
	_, err := states.UpdateOne(ctx,
		object{"_id": "document", "generation": object{"$lte": s.Generation}},
		object{"$set": object{"generation": s.Generation, "closed": s.IsClosed}},
		options.UpdateOne().SetUpsert(true))
	if mongo.IsDuplicateKeyError(err) {
		// The block is replicated, and must follow this member's volume whatever the age of its document.
		var newest struct{ Closed bool }
		if err := states.FindOne(ctx, object{"_id": "document"}).Decode(&newest); err != nil {
			return err
		}
		return cmp.Or(e.blockWrites(ctx, newest.Closed || s.IsNearlyFull), member.ErrOutdated)
	}
	if err != nil {
		return err
	}
	var concern any = "majority"
	if !s.IsSynchronous && !s.IsSingle() {
		concern = 1
	}
	setConcern := command("setDefaultRWConcern", 1, "defaultWriteConcern", object{"w": concern}, "writeConcern", object{"w": 1})
	if err := e.run(ctx, setConcern, nil); err != nil {
		return err
	}
	if err := e.blockWrites(ctx, s.IsClosed || s.IsNearlyFull); err != nil {
		return err
	}
	if err := e.changeUsers(ctx, s); err != nil {
		return err
	}
	_, err = commit(ctx, e.server())
	return err
}

func (e *engine) blockWrites(ctx context.Context, isBlocked bool) error {
	return e.run(ctx, command("setUserWriteBlockMode", 1, "global", isBlocked), nil)
}

// rolesOf gives nobody a role that can grant roles, or change the replica set.
func rolesOf(user string, databases map[string]contract.Database) bson.A {
	roles := bson.A{}
	grant := func(db string, names ...string) {
		for _, name := range names {
			roles = append(roles, command("role", name, "db", db))
		}
	}
	if user == contract.Admin {
		grant("admin", "readWriteAnyDatabase", "dbAdminAnyDatabase", "clusterMonitor")
		return roles
	}
	for _, name := range slices.Sorted(maps.Keys(databases)) {
		if databases[name].Owner == user {
			grant(name, "readWrite", "dbAdmin")
		}
	}
	return roles
}

// credentials takes a verifier of contract.SCRAM.
func credentials(verifier string) (bson.D, error) {
	parts := strings.FieldsFunc(verifier, func(r rune) bool { return r == '$' || r == ':' })
	if len(parts) != 5 || parts[0] != mechanism {
		return nil, fmt.Errorf("its verifier is not one of %s", mechanism)
	}
	iterations, err := strconv.Atoi(parts[1])
	return command(mechanism, command("iterationCount", iterations, "salt", parts[2], "storedKey", parts[3], "serverKey", parts[4])), err
}

// changeUsers writes to their collection, because MongoDB's commands take only a password, which no member has.
func (e *engine) changeUsers(ctx context.Context, s *member.Spec) error {
	wanted := s.Users
	if s.IsClosed {
		wanted = nil
	}
	users := e.server().Database("admin").Collection("system.users")
	var existing []string
	if err := users.Distinct(ctx, "user", object{"db": "admin"}).Decode(&existing); err != nil {
		return err
	}
	for _, name := range existing {
		if wanted[name] == "" {
			if err := e.run(ctx, command("dropUser", name), nil); err != nil {
				return fmt.Errorf("remove user %s: %w", name, err)
			}
		}
	}
	for name, verifier := range wanted {
		secrets, err := credentials(verifier)
		if err == nil && !slices.Contains(existing, name) {
			err = e.run(ctx, command("createUser", name, "pwd", rand.Text(), "roles", bson.A{}), nil)
		}
		if err == nil {
			change := command("credentials", secrets, "roles", rolesOf(name, s.Databases))
			_, err = users.UpdateByID(ctx, "admin."+name, object{"$set": change})
		}
		if err != nil {
			return fmt.Errorf("user %s: %w", name, err)
		}
	}
	return nil
}

// Drop implements member.Engine.
func (e *engine) Drop(ctx context.Context, name string) error {
	return runIn(ctx, e.server().Database(name), command("dropDatabase", 1, "writeConcern", object{"w": "majority"}), nil)
}
