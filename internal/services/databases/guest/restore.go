package guest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// initialize creates the data directory of a new database on its first member. Patroni has no bootstrap section, so it
// can only adopt a directory or copy one.
func (r *role) initialize(ctx context.Context, s *spec) error {
	if !s.IsFounder() || !member.IsAbsent(dataDir) {
		return nil
	}
	if c, err := s.readCluster(ctx); err != nil || c.isInitialized {
		return err
	}
	name := "initialize " + member.Digest(fmt.Sprint(s.Restore)) // A rejection holds only for the same restore.
	err := r.chores.Run(ctx, name, 15*time.Second, func(ctx context.Context) error {
		r.recoveryMu.Lock()
		defer r.recoveryMu.Unlock()
		if s.Restore != nil {
			return explainRestore(restore(ctx, *s.Restore))
		}
		_, err := runAsPostgres(ctx, imageDir+"/initialize.sh", dataDir)
		return err
	})
	if _, isFinal := errors.AsType[agent.Rejection](err); isFinal {
		return err
	}
	if err != nil {
		return agent.Fault{Reason: "initialization_failed", Message: "the data could not be created or restored yet: " + err.Error()}
	}
	return agent.Fault{Reason: "initializing", Message: "the data is being created or restored", IsInProgress: true}
}

func restore(ctx context.Context, from contract.Restore) error {
	if err := writeConfig(sourceRepository, repositoryConfig(from.Repository)); err != nil {
		return err
	}
	backups, err := listBackups(ctx, sourceRepository)
	if err != nil {
		return err
	}
	if len(backups) == 0 {
		return agent.Rejection("the archive has no base backup")
	}
	// The write-ahead log has none of a volume's damage, so an older backup leads to the same data without it.
	sound := slices.DeleteFunc(slices.Clone(backups), func(b backup) bool { return b.damage != nil })
	if len(sound) > 0 && len(sound) < len(backups) {
		err := restoreNewest(ctx, sound, from.Time)
		if _, isFinal := errors.AsType[agent.Rejection](explainRestore(err)); !isFinal {
			return err
		}
	}
	return restoreNewest(ctx, backups, from.Time)
}

func restoreNewest(ctx context.Context, backups []backup, until time.Time) (err error) {
	var target []string
	if !until.IsZero() {
		target = []string{"--type=time", "--target-action=promote", "--target=" + until.UTC().Format("2006-01-02 15:04:05.000000-07")}
	}
	err = agent.Rejection("the restore time is before the oldest backup; use " + backups[0].FinishedAt.Format(time.RFC3339) + " or later")
	for _, b := range slices.Backward(backups) {
		if target != nil && b.FinishedAt.After(until) {
			continue
		}
		// A primary may have finished a backup after a replica took over. An older backup then leads to the new timeline.
		if err = recoverInto(ctx, dataDir, sourceRepository, b, target...); !member.Mentions(err, "requested timeline") {
			break
		}
	}
	return err
}

// recoverInto replays all of the archive unless it has a target.
func recoverInto(ctx context.Context, dir, configFile string, b backup, target ...string) error {
	var lastSegment string
	if len(target) == 0 {
		lastSegment = b.archiveEnd
	}
	command := []string{imageDir + "/recover.sh", dir, configDir + "/" + configFile, lastSegment, b.Label}
	_, err := runAsPostgres(ctx, append(command, target...)...)
	return err
}

// explainRestore turns the errors that another attempt would repeat into rejections.
func explainRestore(err error) error {
	switch {
	case member.Mentions(err, "No space left on device"):
		return agent.Rejection("the restored data does not fit on the volume; restore with more storage")
	case member.Mentions(err, "recovery ended before configured recovery target"):
		return agent.Rejection("the archive ends before the restore time; use an earlier time, or none to restore everything")
	case member.Mentions(err, "the archive has a gap"):
		return agent.Rejection("a part of the archive's write-ahead log is missing; restore to a time before the gap")
	case member.Mentions(err, "a drop was in progress"):
		return agent.Rejection("a logical database was being dropped at the restore time; use an earlier time")
	case member.Mentions(err, "AccessDenied", "InvalidAccessKeyId", "SignatureDoesNotMatch", "NoSuchBucket"):
		return agent.Rejection("the archive's bucket does not exist, or object storage refuses its key")
	case member.Mentions(err, "CryptoError", "FormatError", "ChecksumError"):
		return agent.Rejection("the archive cannot be decrypted; it is damaged or has another passphrase")
	case member.Mentions(err, "missing file", "actual checksum", "zst error",
		"requested timeline", "required checkpoint", "end of online backup"):
		return agent.Rejection("the archive is damaged; try an earlier restore time: " + err.Error())
	}
	return err
}
