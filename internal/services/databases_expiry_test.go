package services_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestNoBackupExpiresWhileADatabaseIsRestoredFromIt(t *testing.T) {
	for name, end := range map[string]func(*databaseWorld, hcp.Job){
		"it succeeds": func(w *databaseWorld, job hcp.Job) {
			w.enrollMembersOf(w.row(databases.KindDatabase, "copy"), w.hypervisor().Machines)
			w.await("the restore has succeeded", func() bool { return w.Job(job.ID).State == hcp.JobSucceeded })
		},
		"it is cancelled": func(w *databaseWorld, job hcp.Job) {
			_, err := w.Command(hcp.VerbCancel, job)
			w.must(err)
		},
		"it is abandoned and deleted": func(w *databaseWorld, job hcp.Job) {
			_, err := w.Command(hcp.VerbAbandon, job)
			w.must(err)
			w.await("the job has ended", func() bool { return w.Job(job.ID).State.Final() })
			w.run("", "database delete copy", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newDatabaseWorld(t)
			mayExpire := func() bool {
				config := w.agent("m1").config
				_, may := config.ExpiresAfter(config.Bucket())
				return may
			}
			if !mayExpire() {
				t.Fatal("nothing expires although there is no restore")
			}
			answer, err := w.submit("database create copy",
				body{"engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 1, "members": 1, "restore_from": "orders"})
			w.must(err)
			w.await("the new member restores", func() bool {
				job := w.Job(answer.Job)
				return job.Current().Name == "start_members"
			})
			if mayExpire() {
				t.Fatal("the source may expire the backup that is being read")
			}
			end(w, w.Job(answer.Job))
			w.await("the source expires its backups again", mayExpire)
		})
	}
}

func TestAnArchiveThatItsLogHasFilledGrows(t *testing.T) {
	t.Parallel()
	w := newDatabaseWorld(t)
	bucket := func() buckets.Bucket {
		id := w.archive().PartID(servicevms.SlotBucket)
		b, err := kind.Get[buckets.Spec, buckets.Status](t.Context(), w.Store, w.Project.ID.System(), buckets.KindBucket, id)
		w.must(err)
		return b
	}
	w.Storage.Fill(bucket().Status.BucketName, objectstore.Usage{Bytes: 10<<30 - 1})
	w.script = func(a *playedAgent, _ *contract.Status) {
		a.Report.Conditions = []protocol.Condition{{Type: "archive_behind", Reason: "object_storage_unavailable"}}
	}
	w.await("the bucket has twice the size of its contents", func() bool { return bucket().Spec.QuotaGiB == 20 })
}

func TestAShorterRetentionSaysWhatItDeletes(t *testing.T) {
	t.Parallel()
	w := newDatabaseWorld(t)
	for days, isWarned := range map[int]bool{2: true, 7: false, 30: false} {
		current, spec := w.owner(), w.orders().Spec
		next := current
		spec.BackupRetentionDays = days
		next.Spec, _ = json.Marshal(spec)
		next, err := databases.Kind().Prepare(t.Context(), kind.Env{Store: w.Store, Now: clock.Real().Now()}, current, next)
		w.must(err)
		if slices.ContainsFunc(next.Warnings, func(text string) bool { return strings.Contains(text, "will be deleted") }) != isWarned {
			t.Errorf("a retention of %d days has the warnings %q", days, next.Warnings)
		}
	}
}
