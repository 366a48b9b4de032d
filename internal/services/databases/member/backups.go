package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The schedule of every engine.
const (
	ArchiveEvery = 25 * time.Second
	BackupEvery  = 24 * time.Hour
	VerifyEvery  = 7 * 24 * time.Hour
	Forever      = time.Duration(math.MaxInt64)
)

// custody is the time in which a member has one archive and one term. Neither the work nor the errors of one carry over.
type custody struct {
	*archive.Archive
	repository contract.Repository
	term       string
	since      time.Time
	chores     *Chores
	ctx        context.Context
	end        context.CancelFunc
}

func (r *role) openArchive(s *Spec, repo contract.Repository) *archive.Archive {
	transport := &http.Transport{DialContext: r.Dial, TLSClientConfig: s.ClientTLS.Clone(), IdleConnTimeout: time.Minute}
	store := bucket.Bucket{
		Name: repo.Bucket, Region: repo.Region, AccessKey: repo.AccessKey, SecretKey: repo.SecretKey,
		Endpoint: "https://" + agent.ObjectStoreAddress, Client: &http.Client{Transport: transport}, Clock: r.Clock,
	}
	return &archive.Archive{Store: store, Passphrase: repo.Passphrase, Source: r.Engine, Clock: r.Clock}
}

func (r *role) takeCustody(st *state) {
	backups := st.spec.Backups
	if c := st.custody; c != nil && (c.term != st.term || backups == nil || c.repository != backups.Repository) {
		c.end()
		st.custody = nil
	}
	if st.custody == nil && backups != nil && st.term != "" && st.term == st.reconciledTerm {
		c := &custody{repository: backups.Repository, term: st.term, since: r.Clock.Now(), chores: NewChores(r.Clock, r.Log)}
		c.Archive = r.openArchive(st.spec, c.repository)
		c.ctx, c.end = context.WithCancel(context.Background())
		st.custody = c
	}
}

// findings are what the chores of a custody have found.
type findings struct {
	archive.Summary
	isBehind             bool
	backupErr, verifyErr error
}

func (r *role) tendArchive(st state) findings {
	c, now := st.custody, r.Clock.Now()
	run := func(name string, pause time.Duration, work func() error) error {
		return c.chores.Run(c.ctx, name, pause, func(context.Context) error { return work() })
	}
	f := findings{Summary: c.Summary()}
	f.backupErr = run("archive", ArchiveEvery, func() error { return c.Flush(c.ctx) })
	if now.Sub(f.LastBackupAt).Abs() >= BackupEvery {
		f.backupErr = cmp.Or(run("back up", 30*time.Second, func() error { return c.BackUp(c.ctx, BackupEvery) }), f.backupErr)
	}
	if f.LastBackupAt.IsZero() {
		return f
	}
	f.isBehind = now.Sub(c.since) > 3*ArchiveEvery && now.Sub(f.RestorableUntil) > 3*ArchiveEvery
	// A backup expires only after a later one has been verified, so a short retention needs more trials.
	retention := time.Duration(st.spec.Backups.RetentionDays) * 24 * time.Hour
	if now.Sub(f.VerifiedAt).Abs() >= min(VerifyEvery, max(retention, BackupEvery)) {
		f.verifyErr = run(fmt.Sprint("verify ", f.LastBackupAt, f.VerifiedAt), time.Hour, func() error { return r.verify(c) })
	}
	if st.isCurrent() { // An older document may have a shorter retention.
		_ = run("expire", time.Hour, func() error { return c.Expire(c.ctx, retention) }) // The archive's quota covers a delay.
	}
	return f
}

// maxReportedBackups keeps the status below the size at which hcpd discards it.
const maxReportedBackups = 250

// ListBackups returns those that a status has room for. The oldest says how far back a restore can go.
func ListBackups(all []contract.Backup) []contract.Backup {
	if excess := len(all) - maxReportedBackups; excess > 0 {
		return slices.Concat(all[:1], all[1+excess:])
	}
	return all
}

func (f findings) describe(report *protocol.Report, status *contract.Status) {
	status.Backups, status.IsBackingUp, status.VerifiedAt = ListBackups(f.Backups), f.IsBackingUp, f.VerifiedAt
	for _, b := range f.Backups {
		report.Metrics[contract.MetricArchiveBytes] += b.Bytes
	}
	if !f.RestorableUntil.IsZero() {
		report.Metrics[contract.MetricRestorableUntil] = f.RestorableUntil.Unix()
	}
	add := func(kind, reason, message string) {
		report.Conditions = append(report.Conditions, protocol.Condition{Type: kind, Reason: reason, Message: message})
	}
	if f.isBehind {
		add("archive_behind", "object_storage_unavailable", "object storage is unreachable, full or slow; the latest commits are not archived")
	}
	if f.Gaps != "" {
		add("archive_gap", "log_missing", "a part of the archive's log is missing; "+f.Gaps)
	}
	if f.backupErr != nil {
		add("backup_failed", "archive_error", "the backups cannot be read or written: "+f.backupErr.Error())
	}
	if f.verifyErr != nil {
		add("backup_unverified", "trial_restore_failed", "the trial restore failed: "+f.verifyErr.Error())
	}
}

func (r *role) performOnArchive(c *custody, task contract.TaskType) error {
	switch task {
	case contract.TaskBackup:
		return c.BackUp(c.ctx, 0)
	case contract.TaskVerify:
		return r.verify(c)
	}
	// Times are shown in seconds, so the archive must reach the next one.
	next := r.Clock.Now().Truncate(time.Second).Add(time.Second)
	err := c.chores.Await(c.ctx, Forever, "the next second", func() (bool, error) { return r.Clock.Now().After(next), nil })
	// The listing finds lost objects, after which BackUp takes a base backup.
	return cmp.Or(err, c.Refresh(c.ctx), c.BackUp(c.ctx, Forever))
}

// verify gives up the trial restore as soon as the database needs the space.
func (r *role) verify(c *custody) error {
	r.scratchMu.Lock()
	defer r.scratchMu.Unlock()
	trial, cancel := context.WithCancelCause(c.ctx)
	defer cancel(nil)
	go func() {
		cancel(r.chores.Await(trial, Forever, "the trial restore", func() (bool, error) {
			size, free, err := DiskSpace()
			if err == nil && free < size*2/5 { // The volume would grow at 70%.
				return false, archive.ErrNoRoom
			}
			return false, err
		}))
	}()
	return c.Verify(c.ctx, trial, scratchDir)
}

// startRestore creates DataDir in the background.
func (r *role) startRestore(ctx context.Context, s *Spec) error {
	name := "restore " + Digest(fmt.Sprint(s.Restore)) // A rejection holds only for the same restore.
	err := r.chores.Run(ctx, name, 15*time.Second, func(ctx context.Context) error { return r.restore(ctx, s) })
	if _, isFinal := errors.AsType[agent.Rejection](err); isFinal {
		return err
	}
	if err != nil {
		return agent.Fault{Reason: "initialization_failed", Message: "the data could not be restored yet: " + err.Error()}
	}
	return agent.Fault{Reason: "initializing", Message: "the data is being restored", IsInProgress: true}
}

func (r *role) restore(ctx context.Context, s *Spec) error {
	r.scratchMu.Lock()
	defer r.scratchMu.Unlock()
	source := r.openArchive(s, s.Restore.Repository)
	r.update(func(st *state) { st.restoring = source })
	defer r.update(func(st *state) { st.restoring = nil })
	err := source.Restore(ctx, scratchDir, s.Restore.Time)
	if err == nil {
		syscall.Sync()
		return os.Rename(scratchDir, DataDir)
	}
	if strings.Contains(strings.ToLower(err.Error()+OutputOf(err)), "no space left on device") {
		err = agent.Rejection("the restored data does not fit on the volume; restore with more storage")
	}
	return cmp.Or(os.RemoveAll(scratchDir), err)
}
