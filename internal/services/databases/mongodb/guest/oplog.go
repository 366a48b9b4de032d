package guest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
)

// position identifies an entry of the oplog on every member.
type position struct {
	Time bson.Timestamp `bson:"ts" json:"ts"`
	Term int64          `bson:"t"  json:"term"`
}

func oplogOf(client *mongo.Client) *mongo.Collection {
	return client.Database("local").Collection("oplog.rs")
}

// commit returns the position of a write that a majority has.
func commit(ctx context.Context, client *mongo.Client) (position, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var answer struct {
		At position `bson:"opTime"`
	}
	beat := object{"q": object{"_id": "heartbeat"}, "u": object{"$inc": object{"count": int64(1)}}, "upsert": true}
	update := command("update", stateCollection, "updates", bson.A{beat}, "writeConcern", object{"w": "majority"})
	err := runIn(ctx, client.Database("config"), update, &answer)
	if err == nil && answer.At.Time.IsZero() {
		err = errors.New("MongoDB has not confirmed a write")
	}
	return answer.At, err
}

// Position implements archive.Source.
func (e *engine) Position(ctx context.Context) (string, error) {
	at, err := commit(ctx, e.server())
	text, _ := json.Marshal(at) // Numbers always encode.
	return string(text), err
}

// WriteLog implements archive.Source. It writes the entries in BSON.
func (e *engine) WriteLog(ctx context.Context, after, until string, w io.Writer) error {
	var first, last position
	if err := errors.Join(json.Unmarshal([]byte(after), &first), json.Unmarshal([]byte(until), &last)); err != nil {
		return err
	}
	hasFirst, err := hasEntry(ctx, e.server(), first)
	if err != nil {
		return err
	}
	if hasFirst {
		return copyLog(ctx, e.server(), first, last, w)
	}
	// The oplog of a member begins with its copy of the data, so a replica may have more than a new primary.
	s := e.spec.Load()
	for _, peer := range s.Peers {
		if peer.Name == s.Member {
			continue
		}
		client, err := e.open(s, peer.Address)
		if err != nil {
			return err
		}
		defer func() { _ = client.Disconnect(ctx) }()
		if e.hasLog(ctx, client, first, last) {
			return copyLog(ctx, client, first, last, w)
		}
	}
	return archive.ErrGap
}

// hasLog gives a replica a moment to get the last entry. It is false for one that does not answer.
func (e *engine) hasLog(ctx context.Context, replica *mongo.Client, first, last position) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if hasFirst, _ := hasEntry(ctx, replica, first); !hasFirst {
		return false
	}
	return e.chores.Await(ctx, member.Forever, "the last entry", func() (bool, error) { return hasEntry(ctx, replica, last) }) == nil
}

func hasEntry(ctx context.Context, client *mongo.Client, at position) (bool, error) {
	var found position
	err := oplogOf(client).FindOne(ctx, object{"ts": at.Time}).Decode(&found)
	if errors.Is(err, mongo.ErrNoDocuments) {
		return false, nil
	}
	return found == at, err
}

func copyLog(ctx context.Context, client *mongo.Client, first, last position, w io.Writer) error {
	var at position
	cursor, err := oplogOf(client).Find(ctx, object{"ts": object{"$gte": first.Time, "$lte": last.Time}})
	if err != nil {
		return err
	}
	defer func() { _ = cursor.Close(ctx) }()
	for isFirst := true; cursor.Next(ctx); isFirst = false {
		if err := cursor.Decode(&at); err != nil {
			return err
		}
		if isFirst && at != first {
			return archive.ErrGap
		}
		if isFirst {
			continue
		}
		if _, err := w.Write(cursor.Current); err != nil {
			return err
		}
	}
	if cursor.Err() == nil && at != last {
		return archive.ErrGap
	}
	return cursor.Err()
}
