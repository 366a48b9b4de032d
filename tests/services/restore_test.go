package services_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

func TestARestoreToATimeIsExact(t *testing.T) {
	t.Parallel()
	gateway := cephtest.Start(t).Gateway(t)
	c := startCloud(t, "postgres")
	c.useGateway(t, gateway)
	d := c.createDatabase(t, "orders", object{"members": 1})
	d.change(t, "POST", "/backup", nil)
	w := d.startWriting(t)
	await(t, "there are 100 commits", func() bool { return len(w.commits()) >= 100 })

	// The machines share the test's clock, so this time lies between two commits.
	wanted := w.commits()
	moment := wanted[len(wanted)-1].acknowledged.UTC()
	w.awaitCommit(t)
	d.change(t, "POST", "/backup", nil) // The restore must not start from this one.
	await(t, "the archive has reached the time", func() bool {
		var archive struct {
			Until time.Time `json:"restorable_until"`
		}
		must(t, c.P.Get("/database-archives/"+d.Archive).Into(&archive))
		return archive.Until.After(moment)
	})
	expectRestore := func(name string, fields object, wanted []commit) {
		fields["members"], fields["no_backups"] = 1, true
		restored, all := c.createDatabase(t, name, fields), w.commits()
		if missing := restored.login.missing(t, restored.Endpoint, all); !slices.Equal(missing, all[len(wanted):]) {
			t.Fatalf("%s has %d of %d commits, want exactly the first %d", name, len(all)-len(missing), len(all), len(wanted))
		}
		t.Logf("%s has exactly the first %d of %d commits", name, len(wanted), len(all))
		restored.login.query(t, restored.Endpoint, "DELETE FROM commits")
		c.change(t, "DELETE", restored.path, nil)
	}
	expectRestore("beside", object{"restore_from": "orders", "restore_time": moment}, wanted)

	c.change(t, "DELETE", d.path, nil) // The client writes until it is disconnected.
	w.stop()
	expectRestore("afterwards", object{"restore_from": d.Archive, "restore_time": moment}, wanted)
	expectRestore("latest", object{"restore_from": d.Archive}, w.commits())
	c.change(t, "DELETE", "/database-archives/"+d.Archive+"?force=true", nil)
}
