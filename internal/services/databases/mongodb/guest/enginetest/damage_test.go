//go:build linux

package enginetest_test

import (
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest/enginetest"
)

// A wrong checksum ends the server that reads the block, so the restore must go on to the backup from before the damage.
func TestARestorePassesOverADamagedBackup(t *testing.T) {
	g, store := newGroup(t, 1), membertest.NewObjectStore(t, cephtest.Start(t))
	repository := store.NewRepository(t, "source")
	g.Store, g.Config.Backups = store.Serve(t, g.Lab), &contract.Backups{Repository: repository, RetentionDays: 7}
	g.Create()
	c := login(g, contract.Admin)
	_, err := c.App("cold").InsertOne(t.Context(), bson.M{"text": strings.Repeat("x", 100)})
	must(t, err)
	var stats struct {
		WiredTiger struct{ URI string } `bson:"wiredTiger"`
	}
	must(t, c.Database("app").RunCommand(t.Context(), bson.M{"collStats": "cold"}).Decode(&stats))
	file := "/srv/data/database/data/" + strings.TrimPrefix(stats.WiredTiger.URI, "statistics:table:") + ".wt"
	membertest.Damage(g, func() {
		g.Members[0].Run("exec", "sh", "-c", "echo damage | dd of="+file+" bs=1 seek=4150 conv=notrunc,fsync")
	}, "MongoDB")
	g.Do(contract.TaskArchive, "")
	g.Members[0].Run("power-off")

	restored := membertest.NewGroup(t, mongodb.Engine(), enginetest.Connect, 1)
	restored.Store, restored.Config.Restore = store.Serve(t, restored.Lab), &contract.Restore{Repository: repository}
	restored.Acknowledged = g.Acknowledged
	restored.Create()
	restored.CheckLedger()
	must(t, login(restored, contract.Admin).App("cold").FindOne(t.Context(), bson.M{}).Err())
}
