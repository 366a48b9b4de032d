package guest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"regexp"
	"syscall"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
)

const offlineSocket, offlineLog = member.ConfigDir + "/offline.sock", member.ConfigDir + "/offline.log"

// Recover implements archive.Source. It appends the log to the snapshot's oplog, and lets MongoDB's crash recovery apply that,
// which is exact also for transactions, renames and index builds.
func (e *engine) Recover(ctx context.Context, dir string, snapshot io.Reader, log iter.Seq[io.Reader], until time.Time) error {
	if err := cmp.Or(checkCPU(ctx), account.MakeDir(dir)); err != nil {
		return err
	}
	if err := account.Feed(ctx, snapshot, "tar", "--extract", "--directory="+dir); err != nil {
		return err
	}
	err := e.offline(ctx, dir, func(c *mongo.Client) error { return appendLog(ctx, c, log, until) },
		"--setParameter=allowDocumentsGreaterThanMaxUserSize=true")
	if err != nil {
		return fmt.Errorf("append the log: %w", err)
	}
	err = e.offline(ctx, dir, func(*mongo.Client) error { return nil },
		"--setParameter=recoverFromOplogAsStandalone=true", "--setParameter=takeUnstableCheckpointOnShutdown=true")
	if err != nil {
		return fmt.Errorf("replay the log: %w", err)
	}
	err = e.offline(ctx, dir, func(c *mongo.Client) error {
		_, err := c.Database("admin").Collection("system.users").DeleteMany(ctx, object{})
		config := c.Database("config")
		// A server with pre-images of change streams and no oplog crashes.
		err = errors.Join(err, config.Collection("system.preimages").Drop(ctx), config.Collection(stateCollection).Drop(ctx))
		if err := errors.Join(err, c.Database("local").Drop(ctx)); err != nil {
			return err
		}
		return validate(ctx, c)
	})
	if err != nil {
		return err
	}
	return e.rehearse(ctx, dir)
}

// rehearse founds a replica set on a clone of the data. Only a member resumes index builds, and reads the state of sessions and
// change streams, so data that a standalone server accepts can still crash it.
func (e *engine) rehearse(ctx context.Context, dir string) error {
	clone := dir + "/rehearsal"
	if err := cloneFiles(ctx, dir, clone); err != nil {
		return err
	}
	err := e.offline(ctx, clone, func(c *mongo.Client) error {
		config := object{"_id": setName, "members": bson.A{object{"_id": 0, "host": offlineSocket}}}
		if err := run(ctx, c, command("replSetInitiate", config), nil); err != nil {
			return err
		}
		return e.chores.Await(ctx, 15*time.Minute, "the first commit", func() (bool, error) {
			_, err := commit(ctx, c)
			if hasCode(err, codeNotWritablePrimary) {
				return false, nil
			}
			return true, err
		})
	}, "--replSet="+setName, "--oplogSize=64")
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: it does not start as a replica set: %w", archive.ErrUnsound, err)
	}
	return cmp.Or(os.RemoveAll(clone), err)
}

// validate also corrects the counts, which recovery leaves at those of the snapshot. A capped collection deletes by its count.
func validate(ctx context.Context, c *mongo.Client) (unsound error) {
	databases, err := c.ListDatabaseNames(ctx, object{})
	if err != nil {
		return err
	}
	for _, db := range databases {
		collections, err := c.Database(db).ListCollectionNames(ctx, object{"type": "collection"})
		if err != nil {
			return err
		}
		for _, name := range collections {
			var result struct{ Valid bool }
			if err := runIn(ctx, c.Database(db), command("validate", name), &result); err != nil {
				return err
			}
			if !result.Valid {
				unsound = fmt.Errorf("%w: collection %s.%s is not valid", archive.ErrUnsound, db, name)
			}
		}
	}
	return unsound
}

func appendLog(ctx context.Context, c *mongo.Client, log iter.Seq[io.Reader], until time.Time) error {
	var top position
	if err := oplogOf(c).FindOne(ctx, object{}, options.FindOne().SetSort(object{"$natural": -1})).Decode(&top); err != nil {
		return err
	}
	// Recovery would cut the oplog there. A snapshot has no holes that it would have to.
	if _, err := c.Database("local").Collection("replset.oplogTruncateAfterPoint").DeleteMany(ctx, object{}); err != nil {
		return err
	}
	var batch []bson.Raw
	size := 0
	flush := func() (err error) {
		if len(batch) > 0 {
			err = runIn(ctx, c.Database("local"), command("insert", "oplog.rs", "documents", batch), nil)
		}
		batch, size = nil, 0
		return err
	}
	for segment := range log {
		for {
			raw, err := bson.ReadDocument(segment)
			if errors.Is(err, io.EOF) {
				break
			}
			var entry struct {
				Time bson.Timestamp `bson:"ts"`
				Wall time.Time
			}
			if err := cmp.Or(err, bson.Unmarshal(raw, &entry)); err != nil {
				return err
			}
			if !entry.Time.After(top.Time) {
				continue
			}
			if !until.IsZero() && entry.Wall.After(until) {
				return flush()
			}
			if size+len(raw) > 1<<20 {
				if err := flush(); err != nil {
					return err
				}
			}
			batch, size = append(batch, raw), size+len(raw)
		}
	}
	return flush()
}

// offline runs a server that has no network, does nothing by itself and stops cleanly.
func (e *engine) offline(ctx context.Context, dir string, work func(*mongo.Client) error, flags ...string) error {
	args := []string{
		program, "--dbpath", dir, "--bind_ip", offlineSocket, "--nounixsocket", "--wiredTigerCacheSizeGB", "0.25",
		"--quiet", "--logpath", offlineLog,
	}
	for _, parameter := range []string{
		"ttlMonitorEnabled=false", "disableLogicalSessionCacheRefresh=true", "indexBuildMinAvailableDiskSpaceMB=0",
		"maxBSONDepth=250", // An entry of the oplog is deeper than its document.
	} {
		args = append(args, "--setParameter="+parameter)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := account.Command(ctx, append(args, flags...)...)
	if err := cmp.Or(os.RemoveAll(offlineLog), server.Start()); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		ended <- server.Wait()
		cancel()
	}()
	client, err := mongo.Connect(options.Client().SetHosts([]string{offlineSocket}).SetDirect(true))
	if err == nil {
		err = e.chores.Await(ctx, member.Forever, "MongoDB to start", func() (bool, error) { return client.Ping(ctx, nil) == nil, nil })
		if err == nil {
			err = work(client)
		}
		_ = client.Disconnect(ctx)
	}
	_ = server.Process.Signal(syscall.SIGTERM) // It may have ended.
	if exit := <-ended; exit != nil {
		return fmt.Errorf("MongoDB has ended with %w: %s", exit, firstComplaint())
	}
	return err
}

var complaint = regexp.MustCompile(`"s":"[FE]",.*?"msg":(.*)`)

// firstComplaint returns the first error in the log, because the later ones follow from it.
func firstComplaint() []byte {
	log, _ := os.ReadFile(offlineLog)
	for line := range bytes.Lines(log) {
		if match := complaint.FindSubmatch(line); match != nil {
			return match[1]
		}
	}
	return nil
}
