package selfbackup

import (
	"slices"
	"time"
)

// nameLayout makes the names of backups sort by time.
const nameLayout = "hcp-20060102T150405Z"

func nameAt(t time.Time) string { return t.UTC().Format(nameLayout) }

// timeOf is zero for a name that is not that of a backup.
func timeOf(name string) time.Time {
	t, _ := time.Parse(nameLayout, name)
	return t
}

// policy has the settings, and makes the decisions.
type policy struct {
	interval   time.Duration
	keep       int
	isDisabled bool
}

// isDue reports whether a node needs a new backup, given those that it has. The store's record alone proves nothing,
// because the store may have been restored, or the directory lost.
func (p policy) isDue(s situation, node string, present []string) bool {
	last := s.Local
	switch age := s.now.Sub(last.At); {
	case slices.Contains(present, nameAt(s.now)):
		return false
	case s.isRequested() || last.Place != node || !slices.Contains(present, last.Name):
		return true
	case age < 0 || age >= p.interval:
		return true
	}
	lacksTarget := s.target != nil && last.Target != s.target.ID
	return lacksTarget || last.KeyID != s.keyID
}

// expired returns the oldest of a sorted list of backups. A backup goes only once it is both old and outnumbered, so that
// neither a wrong clock nor a burst of backups can displace the history.
func (p policy) expired(names []string, now time.Time) []string {
	past := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return timeOf(name).After(now) })
	return slices.DeleteFunc(past[:max(len(past)-p.keep, 0)], func(name string) bool { return !p.isOld(name, now) })
}

func (p policy) isOld(name string, now time.Time) bool {
	return now.Sub(timeOf(name))/p.interval >= time.Duration(p.keep)
}

// isOverdue leaves time for the next backup to finish.
func (p policy) isOverdue(at, now time.Time) bool {
	return now.Sub(at) > p.interval+max(p.interval/4, time.Hour)
}
