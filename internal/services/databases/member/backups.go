package member

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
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
		c.MayExpire = func(retention time.Duration) bool {
			days, mayExpire := r.current().spec.ExpiresAfter(c.repository.Bucket)
			return mayExpire && time.Duration(days)*24*time.Hour <= retention
		}
		c.ctx, c.end = context.WithCancel(context.Background())
		st.custody = c
	}
}

// findings are what the chores of a custody have found.
type findings struct {
	archive.Summary
	isBehind  bool
	backupErr error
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
	isDue := f.VerifyErr != nil || now.Sub(f.VerifiedAt).Abs() >= min(VerifyEvery, max(retention, BackupEvery))
	if isDue && !f.IsVerifying { // A verification can add a backup, which changes the name of the chore.
		_ = run(fmt.Sprint("verify ", f.LastBackupAt, f.VerifiedAt), time.Hour, func() error { return r.verify(c) }) // See VerifyErr.
	}
	if st.isCurrent() && now.Sub(f.ExpiredAt).Abs() >= time.Hour { // An older document may have a shorter retention.
		f.backupErr = cmp.Or(f.backupErr, run("expire", time.Minute, func() error { return c.Expire(c.ctx, retention) }))
	}
	return f
}

// maxReportedBackups keeps the status below the size at which hcpd discards it.
const maxReportedBackups = 250

// ListBackups returns those that fit in a status. The oldest says how far back a restore can go.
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
	if f.VerifyErr != nil {
		add("backup_unverified", "trial_restore_failed", "the trial restore failed: "+f.VerifyErr.Error())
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
	if err := c.Verify(c.ctx, trial, scratchDir); err != nil {
		return err
	}
	return r.noteDamage("")
}
