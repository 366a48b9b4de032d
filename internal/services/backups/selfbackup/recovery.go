package selfbackup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// recoveryFolder has the files of the nodes' recovery logs, named as in journalFolder.
const recoveryFolder = "recovery"

// MirrorRecoveryLog copies the node's recovery log to the target that has the last copy.
func (k *Keeper) MirrorRecoveryLog(ctx context.Context) error {
	if k.Recovery == nil || k.policy.isDisabled {
		return nil
	}
	return k.runMirror(ctx, &k.recoveryLog)
}

// removeReplaced removes the target's copies of the files that a compaction has replaced with those that were just sent.
func (m *mirror) removeReplaced(ctx context.Context, notes backuptarget.Notes, sent map[string]int64,
	versions map[string][]int64,
) (err error) {
	if len(sent) == 0 {
		return nil
	}
	for name := range sent {
		if _, err := os.Stat(filepath.Join(m.dir, name)); err != nil {
			return nil // Another compaction has run, so that the target may lack this file. The next round sends its successor.
		}
	}
	for name, sizes := range versions {
		if _, isKept := sent[name]; isKept || !m.owns(name) {
			continue
		}
		for _, size := range sizes {
			err = cmp.Or(err, notes.Remove(ctx, versionName(name, size)))
		}
	}
	return err
}

// FetchRecoveryLog adds the files of all nodes to a directory, and counts them. A file that cannot be read costs only itself,
// and is the error.
func (c Copy) FetchRecoveryLog(ctx context.Context, dir string) (fetched int, first error) {
	notes := c.archive.SealedNotes(recoveryFolder)
	versions, err := listVersions(ctx, notes)
	if err != nil {
		return 0, err
	}
	for name, sizes := range versions {
		content, err := notes.Read(ctx, versionName(name, longest(sizes)))
		if err == nil && content == nil {
			err = fmt.Errorf("the file %s has changed on the target", name)
		}
		if err == nil {
			err = Journal{Files: map[string][]byte{name: content}}.MergeInto(dir)
			fetched++
		}
		first = cmp.Or(first, err)
	}
	return fetched, first
}

func (k *Keeper) recoveryTrouble() (list []v1.Attention) {
	if k.Recovery == nil {
		return nil
	}
	const risk = "a restore would not know the VMs and resources that are created now"
	damaged, failure := k.Recovery.Health()
	if failure != nil {
		list = append(list, warning("recovery_log_failing", "this node cannot update its recovery log, so "+risk+": "+describe(failure),
			"free space in its data directory, or correct the permissions of the directory recovery; HCP then catches up"))
	}
	if len(damaged) > 0 {
		item := warning("recovery_log_damaged", "this node's recovery log has damaged or incomplete entries, for example in "+damaged[0],
			"after a restore, hcpctl system orphans may lack some owners; HCP repairs the log once observe mode has ended")
		item.Count = len(damaged)
		list = append(list, item)
	}
	if fault := k.recoveryLog.fault.Load(); fault != nil && *fault != "" {
		list = append(list, warning("recovery_log_not_copied", "this node cannot copy its recovery log to the backup target: "+*fault,
			"repair the target; until then, "+risk))
	}
	return list
}
