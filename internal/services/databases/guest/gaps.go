package guest

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
)

var errGap = errors.New("the archive's write-ahead log has a gap, so the times from there to the next backup cannot be restored; " +
	"take a backup, or create a new archive")

// watchLog does not leave a gap after the newest backup to the next scheduled trial, which may be days away.
func (r *role) watchLog(ctx context.Context, s *spec) error {
	if err := r.checkLog(ctx, 1); !errors.Is(err, errGap) {
		return err
	}
	return r.verify(ctx, s, 0)
}

// checkLog looks for a gap in the log of at most count of the newest backups.
func (r *role) checkLog(ctx context.Context, count int) error {
	r.repositoryMu.Lock()
	defer r.repositoryMu.Unlock()
	backups, err := listBackups(ctx, ownRepository)
	if err != nil || len(backups) == 0 {
		return err
	}
	since := backups[max(len(backups)-count, 0)]
	return findGap(since.firstSegment, since.archiveEnd, func(folder string) ([]string, error) {
		names, err := pgbackrest(ctx, ownRepository, "repo-ls", path.Join("archive/db", since.archiveID, folder))
		return strings.Fields(string(names)), err
	})
}

// findGap returns errGap if a segment from first to last is on no timeline. A folder is named after the first 16 digits
// of its segments. Reading one at a time keeps the agent's memory independent of the retention period.
func findGap(first, last string, list func(folder string) ([]string, error)) error {
	folders, err := list("")
	if err != nil {
		return err
	}
	for next, end := segmentNumber(first+"-"), segmentNumber(last+"-"); next <= end; {
		has, high := map[int64]bool{}, fmt.Sprintf("%08X", next>>8)
		for _, folder := range folders {
			if !strings.HasSuffix(folder, high) {
				continue
			}
			files, err := list(folder)
			if err != nil {
				return err
			}
			for _, file := range files {
				has[segmentNumber(file)] = true
			}
		}
		if !has[next] {
			return errGap
		}
		for has[next] {
			next++
		}
	}
	return nil
}

// segmentNumber returns 0 unless the file is a whole segment, whose name pgBackRest follows with a dash and a checksum.
func segmentNumber(file string) int64 {
	var timeline, high, low int64
	if _, err := fmt.Sscanf(file, "%8X%8X%8X-", &timeline, &high, &low); err != nil {
		return 0
	}
	return high<<8 | low
}
