package guest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// The configuration files for Config.Backups and Config.Restore.
const ownRepository, sourceRepository = "pgbackrest.conf", "source.conf"

// repository is what the primary knows about its archive.
type repository struct {
	bucket          string
	backups         []contract.Backup
	isBackingUp     bool
	hasBaseBackup   bool  // one from which the archive has no gap
	damage          error // that of the newest backup
	restorableUntil int64
	verifiedAt      time.Time
	flaw            error // what the last verification found
}

// note ignores the findings of work that began with another bucket.
func (r *role) note(s *spec, change func(*repository)) {
	r.update(func(st *state) {
		if st.bucket == s.Bucket() {
			change(&st.repository)
		}
	})
}

func repositoryConfig(repo contract.Repository) string {
	host, port, _ := net.SplitHostPort(agent.ObjectStoreAddress)
	return "[db]\npg1-path=" + dataDir + "\n[global]\n" + lines("%s=%s\n", map[string]string{
		"repo1-type":            "s3",
		"repo1-path":            "/pgbackrest",
		"repo1-s3-endpoint":     host,
		"repo1-storage-port":    port,
		"repo1-storage-ca-file": configDir + "/ca.pem",
		"repo1-s3-uri-style":    "path",
		"repo1-s3-bucket":       repo.Bucket,
		"repo1-s3-region":       repo.Region,
		"repo1-s3-key":          repo.AccessKey,
		"repo1-s3-key-secret":   repo.SecretKey,
		"repo1-cipher-type":     "aes-256-cbc",
		"repo1-cipher-pass":     repo.Passphrase,
		"repo1-bundle":          "y",
		"compress-type":         "zst",
		"archive-mode-check":    "n", // Replicas archive too.
		"start-fast":            "y",
		"io-timeout":            "20",
		"lock-path":             configDir + "/locks",
		"log-level-file":        "off",
		"log-level-console":     "off",
		"log-level-stderr":      "error",
		"log-timestamp":         "n",
	})
}

func pgbackrest(ctx context.Context, configFile string, args ...string) ([]byte, error) {
	return runAsPostgres(ctx, append([]string{"pgbackrest", "--config=" + configDir + "/" + configFile, "--stanza=db"}, args...)...)
}

type backup struct {
	contract.Backup
	restoredBytes int64
	damage        error  // set if it has copied pages with wrong checksums
	firstSegment  string // of the WAL that it needs
	archiveID     string // the folder of the repository's WAL
	archiveEnd    string // the newest WAL segment in the repository
}

// listBackups returns the oldest first.
func listBackups(ctx context.Context, configFile string) ([]backup, error) {
	out, err := pgbackrest(ctx, configFile, "info", "--output=json")
	if err != nil {
		return nil, err
	}
	var stanzas [1]struct {
		Repo [1]struct {
			Status struct {
				Code    int
				Message string
			}
		}
		Archive [1]struct{ ID, Max string }
		Backup  []struct {
			Label     string
			Error     bool
			Archive   struct{ Start string }
			Timestamp struct{ Stop int64 }
			Info      struct {
				Size       int64
				Repository struct{ Delta int64 }
			}
		}
	}
	// With a wrong passphrase, the message quotes control characters without escaping them.
	out = bytes.Map(func(r rune) rune { return max(r, ' ') }, out)
	if err := json.Unmarshal(out, &stanzas); err != nil {
		return nil, err
	}
	const unreadable = 99
	if status := stanzas[0].Repo[0].Status; status.Code == unreadable {
		return nil, member.Failure(status.Message)
	}
	var backups []backup
	for _, b := range stanzas[0].Backup {
		finished := time.Unix(b.Timestamp.Stop+1, 0).UTC() // pgBackRest rounds down.
		var damage error
		if b.Error {
			damage = fmt.Errorf("backup %s found damaged pages on the primary's volume; switch over, replace that volume and "+
				"take a backup, or restore into a new database", b.Label)
		}
		backups = append(backups, backup{
			Backup:        contract.Backup{Label: b.Label, FinishedAt: finished, Bytes: b.Info.Repository.Delta},
			restoredBytes: b.Info.Size,
			damage:        damage,
			firstSegment:  b.Archive.Start,
			archiveID:     stanzas[0].Archive[0].ID,
			archiveEnd:    stanzas[0].Archive[0].Max,
		})
	}
	return backups, nil
}

// newestBackup refreshes what the member reports of its repository. A backup from before a pause in archiving does not
// count, and the label is empty if there is no other.
func (r *role) newestBackup(ctx context.Context, s *spec) (backup, error) {
	if s.Backups == nil {
		return backup{}, errors.New("this database has no backups")
	}
	var since, verified time.Time
	err := session(ctx, systemDatabase, func(db *pgx.Conn) error {
		const query = `SELECT bucket_since, coalesce(verified_at, $1) FROM hcp.state WHERE bucket = $2`
		return db.QueryRow(ctx, query, time.Time{}, s.Bucket()).Scan(&since, &verified)
	})
	if err != nil {
		return backup{}, err
	}
	backups, err := listBackups(ctx, ownRepository)
	if err != nil {
		return backup{}, err
	}
	var newest backup
	var reported []contract.Backup
	for _, b := range backups {
		reported = append(reported, b.Backup)
		if b.FinishedAt.After(since) {
			newest = b
		}
	}
	r.note(s, func(repo *repository) {
		repo.backups = reported
		repo.hasBaseBackup = newest.Label != ""
		repo.damage = newest.damage
		repo.verifiedAt = verified.UTC()
	})
	return newest, nil
}

// backUp takes a full backup, unless one is younger than maxAge.
func (r *role) backUp(ctx context.Context, s *spec, maxAge time.Duration) error {
	r.repositoryMu.Lock()
	defer r.repositoryMu.Unlock()
	newest, err := r.newestBackup(ctx, s)
	if err != nil || r.clk.Now().Sub(newest.FinishedAt).Abs() < maxAge {
		return err
	}
	r.note(s, func(repo *repository) { repo.isBackingUp = true })
	defer r.note(s, func(repo *repository) { repo.isBackingUp = false })
	err = r.addBackup(ctx, s, newest)
	if member.Mentions(err, "QuotaExceeded") {
		return errors.New("the archive's bucket has reached its quota")
	}
	return err
}

func (r *role) addBackup(ctx context.Context, s *spec, previous backup) error {
	if err := createRepository(ctx); err != nil {
		return err
	}
	// The backup may not fit while expired ones fill the bucket.
	if err := r.expire(ctx, s, previous); err != nil {
		return err
	}
	if _, err := pgbackrest(ctx, ownRepository, "backup", "--type=full", "--no-expire-auto"); err != nil {
		return err
	}
	added, err := r.newestBackup(ctx, s)
	if err != nil {
		return err
	}
	if err := r.expire(ctx, s, added); err != nil {
		return err
	}
	_, err = r.newestBackup(ctx, s)
	return cmp.Or(err, added.damage)
}

// createRepository starts over after an interrupted attempt, which pgBackRest refuses to complete.
func createRepository(ctx context.Context) error {
	_, refusal := pgbackrest(ctx, ownRepository, "stanza-create")
	if !member.Mentions(refusal, "backup.info is missing", "archive directory not empty") {
		return refusal
	}
	if backups, err := pgbackrest(ctx, ownRepository, "repo-ls", "backup/db"); err != nil || len(bytes.TrimSpace(backups)) > 0 {
		return cmp.Or(err, refusal)
	}
	if _, err := pgbackrest(ctx, ownRepository, "repo-rm", "--recurse", "archive/db"); err != nil {
		return err
	}
	_, err := pgbackrest(ctx, ownRepository, "stanza-create")
	return err
}

// expire keeps everything while the newest backup is damaged, because only older ones have the data.
// It reads the newest document, because a restore may have begun, or the retention may have grown, since the backup did.
func (r *role) expire(ctx context.Context, s *spec, newest backup) error {
	days, mayExpire := r.current().spec.ExpiresAfter(s.Bucket())
	if !mayExpire || newest.damage != nil {
		return nil
	}
	_, err := pgbackrest(ctx, ownRepository, "expire", "--repo1-retention-full-type=time", fmt.Sprint("--repo1-retention-full=", days))
	return err
}

// archive returns once the repository can restore to the next full second, which takes a commit after that second.
// Unlike archive_timeout, it does not fill the volume with empty segments while the object store is down.
func (r *role) archive(ctx context.Context, s *spec, limit time.Duration) error {
	return session(ctx, systemDatabase, func(db *pgx.Conn) error {
		until, err := value[time.Time](ctx, db, `SELECT t FROM date_trunc('second', now() + '1s') t, pg_sleep_until(t + '1ms')`)
		if err != nil {
			return err
		}
		if _, err := db.Exec(ctx, `SELECT pg_logical_emit_message(true, 'hcp', '')`); err != nil {
			return err
		}
		segment, err := value[string](ctx, db, `SELECT pg_walfile_name(pg_switch_wal())`)
		if err != nil {
			return err
		}
		err = r.chores.Await(ctx, limit, "object storage to accept the write-ahead log", func() (bool, error) {
			return value[bool](ctx, db, `SELECT count(*) = 0 FROM `+unarchivedWAL+` AND name <= $1`, segment+".ready")
		})
		if err == nil {
			r.note(s, func(repo *repository) { repo.restorableUntil = max(repo.restorableUntil, until.Unix()) })
		}
		return err
	})
}
