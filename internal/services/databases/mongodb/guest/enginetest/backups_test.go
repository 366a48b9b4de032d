//go:build linux

package enginetest_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
)

func TestBackups(t *testing.T) {
	enginetest.SupplyMongod(t)
	change := func(g *group) {
		membertest.LostMember(g) // Its successor lacks the log that the archive needs next, which must cause no gap.
		awkwardChanges(g)
	}
	membertest.Backups(t, mongodb.Engine(), enginetest.Connect, change, checkAwkwardChanges)
}

// awkwardChanges are those that a replay of the oplog through commands is known to get wrong.
func awkwardChanges(g *group) {
	c, ctx := login(g, contract.Admin), g.T.Context()
	c.run(g, "app", `{"create": "watched", "changeStreamPreAndPostImages": {"enabled": true}}`)
	c.run(g, "app", `{"insert": "watched", "documents": [{}]}`)
	c.run(g, "app", `{"insert": "draft", "documents": [{"email": "a"}, {"email": "b"}]}`)
	c.run(g, "app", `{"createIndexes": "draft", "indexes": [{"key": {"email": 1}, "name": "email", "unique": true}]}`)
	c.run(g, "admin", `{"renameCollection": "app.draft", "to": "app.people"}`)
	c.run(g, "app", `{"create": "samples", "timeseries": {"timeField": "at"}}`)
	c.run(g, "app", `{"insert": "samples", "documents": [{"at": {"$date": "2020-01-01T00:00:00Z"}}]}`)

	c.run(g, "app", `{"update": "watched", "updates": [{"q": {}, "u": {"$set": {"n": 1}}}]}`)
	c.run(g, "app", `{"insert": "deep", "documents": [`+strings.Repeat(`{"a": `, 180)+"1"+strings.Repeat("}", 180)+`]}`)

	const largest = 16<<20 - 27 // leaves room for the other bytes of the document.
	_, err := c.App("large").InsertOne(ctx, bson.M{"_id": 0, "text": strings.Repeat("x", largest)})
	must(g.T, err)
	session, err := c.StartSession()
	must(g.T, err)
	defer session.EndSession(ctx)
	_, err = session.WithTransaction(ctx, func(ctx context.Context) (_ any, err error) {
		for i := 0; i < 20 && err == nil; i++ { // It takes two entries of the oplog, and three objects of the archive.
			noise := make([]byte, 1<<20)
			_, _ = rand.Read(noise)
			_, err = c.App("large").InsertOne(ctx, bson.M{"noise": noise})
		}
		return nil, err
	})
	must(g.T, err)
}

func checkAwkwardChanges(g *group) {
	c := login(g, contract.Admin)
	for collection, want := range map[string]int64{"draft": 0, "people": 2, "samples": 1, "watched": 1, "deep": 1, "large": 21} {
		if got, err := c.App(collection).CountDocuments(g.T.Context(), bson.M{}); err != nil || got != want {
			g.T.Errorf("%s has %d documents, want %d: %v", collection, got, want, err)
		}
	}
	if got, err := c.App("ledger").EstimatedDocumentCount(g.T.Context()); err != nil || int(got) != len(g.Rows("")) {
		g.T.Errorf("the stored count of the ledger is %d, want %d: %v", got, len(g.Rows("")), err)
	}
	if _, err := c.App("people").InsertOne(g.T.Context(), bson.M{"email": "a"}); err == nil {
		g.T.Error("the unique index is lost")
	}
}

// A backup must neither hold up writes for a long transaction, nor leave them paused if the agent ends.
func TestABackupNeverBlocksWrites(t *testing.T) {
	g := newGroup(t, 1)
	store := membertest.NewObjectStore(t, cephtest.Start(t))
	g.Store = store.Serve(t, g.Lab)
	g.Config.Parameters = map[string]string{"transactionLifetimeLimitSeconds": "3600"}
	g.Config.Backups = &contract.Backups{Repository: store.NewRepository(t, "backups"), RetentionDays: 7}
	g.Create()
	g.Do(contract.TaskArchive, "")
	g.Steps(openTransaction, killedAgent, overrunOplog(store), manyFiles)
}

func openTransaction(g *group) {
	c := login(g, contract.Admin)
	session, err := c.StartSession()
	must(g.T, err)
	defer session.EndSession(g.T.Context())
	_, err = session.WithTransaction(g.T.Context(), func(ctx context.Context) (any, error) {
		must(g.T, c.Insert(ctx, -1))
		if result := g.Attempt(contract.TaskBackup, ""); !strings.Contains(result, "long transaction") {
			g.T.Errorf("the result of the backup is %q", result)
		}
		return nil, g.As(membertest.Login{}, g.Insert)
	})
	must(g.T, err)
	g.Do(contract.TaskBackup, "")
}

// A copy that hangs keeps the server locked until the agent is killed.
func killedAgent(g *group) {
	const hang = `printf '#!/bin/sh\ntouch /tmp/copying\nexec sleep 600\n' >/usr/local/bin/cp && chmod +x /usr/local/bin/cp`
	m := g.Members[0]
	m.Run("exec", "sh", "-c", hang)
	g.Config.Tasks = []contract.Task{{ID: "stuck", Type: contract.TaskBackup}}
	g.Send(m)
	g.Config.Tasks = nil
	g.Eventually("the copy", func() bool {
		_, err := m.Try("exec", "rm", "/tmp/copying")
		return err == nil
	})
	m.Run("exec", "sh", "-c", "rm /usr/local/bin/cp && systemctl kill --signal=KILL hcp-agent")
	g.Write()
	g.Apply()
}

// The oplog drops what the archive has yet to get, so the archive needs a new base backup, and must name the gap.
func overrunOplog(store *membertest.ObjectStore) func(*group) {
	return func(g *group) {
		m := g.Members[0]
		before := len(g.Status(m).Backups)
		store.Failing.Store(new("/backups"))
		g.AwaitCondition(m, "backup_failed", true)
		rollOplog(g)
		store.Failing.Store(nil)
		g.AwaitCondition(m, "archive_gap", true)
		g.Eventually("a new base backup", func() bool { return len(g.Status(m).Backups) > before })
		g.Do(contract.TaskVerify, "")
	}
}

// Each index is a file, and a process may open only 1024 by default.
func manyFiles(g *group) {
	var indexes []string
	for i := range 60 {
		indexes = append(indexes, fmt.Sprintf(`{"key": {"f%d": 1}, "name": "f%[1]d"}`, i))
	}
	c := login(g, contract.Admin)
	for i := range 18 {
		c.run(g, "app", fmt.Sprintf(`{"createIndexes": "wide%d", "indexes": [%s]}`, i, strings.Join(indexes, ", ")))
	}
	g.Do(contract.TaskArchive, "")
	g.Do(contract.TaskVerify, "")
}
