package hyperv

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const (
	// mergeCheckFor is how long a sweep relies on the check of a VM whose drives have not changed.
	mergeCheckFor = time.Hour
	// mergeChecksPerSweep limits the VMs of one host, because a check opens every file of their chains.
	mergeChecksPerSweep = 5
)

// mergeChecks remembers, by VMId, whether Hyper-V has merged the disks of deleted checkpoints. It reports no failure of a
// merge, and lists nothing for the files that remain.
type mergeChecks struct {
	mu   sync.Mutex
	byVM map[string]mergeCheck
}

type mergeCheck struct {
	drives  []string
	at      time.Time
	warning string
}

// record stores the result of a check. One that has failed keeps the last warning, and its turn is over.
func (c *mergeChecks) record(v *vm, at time.Time, warning string, isKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byVM == nil {
		c.byVM = map[string]mergeCheck{}
	}
	if !isKnown {
		warning = c.byVM[v.ID].warning
	}
	c.byVM[v.ID] = mergeCheck{drives: v.checkpointFiles(), at: at, warning: warning}
}

// due returns the idle VMs that need a check, longest overdue first. It forgets the VMs that need none any more, except
// those that a sweep may have missed.
func (c *mergeChecks) due(vms []*vm, isComplete bool, now time.Time) (due []*vm) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isListed := map[string]bool{}
	for _, v := range vms {
		isListed[v.ID] = true
		switch last, drives := c.byVM[v.ID], v.checkpointFiles(); {
		case len(drives) == 0 || v.marker().vm == "":
			delete(c.byVM, v.ID)
		case !v.isBusy() && !v.isCritical() && (now.Sub(last.at) >= mergeCheckFor || !slices.Equal(last.drives, drives)):
			due = append(due, v)
		}
	}
	maps.DeleteFunc(c.byVM, func(id string, _ mergeCheck) bool { return isComplete && !isListed[id] })
	slices.SortStableFunc(due, func(a, b *vm) int { return c.byVM[a.ID].at.Compare(c.byVM[b.ID].at) })
	return due
}

func (c *mergeChecks) warnings() (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, check := range c.byVM {
		if check.warning != "" {
			all = append(all, check.warning)
		}
	}
	slices.Sort(all)
	return all
}

// isCheckpointFile reports whether a checkpoint has put the file on top of a disk.
func isCheckpointFile(path string) bool {
	return hasSuffixFold(path, ".avhd") || hasSuffixFold(path, ".avhdx") && !hasSuffixFold(path, "-AutoRecovery.avhdx")
}

func (v *vm) checkpointFiles() []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(v.diskPaths(), func(path string) bool { return !isCheckpointFile(path) })))
}

// checkDueMerges finds the failed merges that happened before a restart or on another node, and those that were repaired.
func (d *Driver) checkDueMerges(ctx context.Context, vms []*vm, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, 3*measureFor)
	defer cancel()
	due := d.merges.due(vms, isComplete, d.now())
	onEach(d.hosts, func(h *host) (struct{}, error) {
		here := slices.DeleteFunc(slices.Clone(due), func(v *vm) bool { return v.host != h })
		for _, v := range here[:min(len(here), mergeChecksPerSweep)] {
			if ctx.Err() == nil {
				d.checkMerges(ctx, v)
			}
		}
		return struct{}{}, nil
	})
}

// checkMerges records whether an idle VM is left on unmerged files. Its own failure must not fail the caller.
func (d *Driver) checkMerges(ctx context.Context, v *vm) {
	ctx, cancel := context.WithTimeout(ctx, min(3*measureFor, d.timeout/3))
	defer cancel()
	unmerged, err := d.unmergedDrives(ctx, v)
	faultlog.Warn(d.log, err, "failed to check whether the disks of a VM are merged", "host", v.host.name)
	var warning string
	if len(unmerged) > 0 {
		warning = fmt.Sprintf("Hyper-V on %s has not merged the deleted checkpoints of the VM %s (%s); check the free space "+
			"and the event log Hyper-V-VMMS, and shut the VM down so that Hyper-V tries again", v.host.name, v.Name, strings.Join(unmerged, ", "))
	}
	d.merges.record(v, d.now(), warning, err == nil)
}

// unmergedDrives returns the drives whose chains have more differencing disks than there are checkpoints of that disk.
// Where the checkpoints branch, a file stays that no checkpoint has, but then a checkpoint is on the other branch.
func (d *Driver) unmergedDrives(ctx context.Context, v *vm) (unmerged []string, _ error) {
	drives := v.checkpointFiles()
	if len(drives) == 0 {
		return nil, nil
	}
	t, err := d.readCheckpoints(ctx, v)
	if err != nil {
		return nil, err
	}
	for _, drive := range drives {
		chain, _, err := d.withParents(ctx, v.host, []string{drive})
		if err != nil {
			return nil, err
		}
		excess := len(slices.DeleteFunc(chain, func(path string) bool { return !isCheckpointFile(path) }))
		for _, c := range t.Checkpoints {
			if slices.ContainsFunc(c.diskPaths(), func(path string) bool { return diskStem(path) == diskStem(drive) }) {
				excess--
			}
		}
		if excess > 0 {
			unmerged = append(unmerged, drive)
		}
	}
	return unmerged, nil
}
