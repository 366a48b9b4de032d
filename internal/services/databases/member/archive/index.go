package archive

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

// The folders of an archive.
const baseFolder, logFolder, verifiedFolder = "base", "log", "verified"

const timeLayout = "20060102-150405.000"

// entry is a stream in the archive. Its key says all that a restore needs to choose it.
type entry struct {
	folder string
	// at is when a base backup was cut, or a time up to which a log segment has every commit.
	at time.Time
	// from and to are the marks of the positions that a segment lies between. A base backup has all up to from, and no to.
	from, to string

	parts      int // the objects before the last, which has the entry's own key
	bytes      int64
	isComplete bool
}

// mark is a position in short. The first segment of a chain follows mark(""), and is empty.
func mark(position string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(position))) }

func (e entry) key() string {
	return fmt.Sprintf("%s/%s_%s_%s", e.folder, e.at.UTC().Format(timeLayout), e.from, e.to)
}

func (e entry) partKey(i int) string {
	if e.isComplete && i == e.parts {
		return e.key()
	}
	return fmt.Sprintf("%s_%07d", e.key(), i)
}

var keyPattern = regexp.MustCompile(`^(base|log|verified)/([0-9.-]+)_([0-9a-f]*)_([0-9a-f]*)(?:_([0-9]{7}))?$`)

// index is what an archive has, oldest first. Its methods do no I/O.
type index []entry

// parseIndex takes a listing in order, and ignores objects that HCP has not named.
func parseIndex(objects []bucket.Object) (x index) {
	for _, o := range objects {
		match := keyPattern.FindStringSubmatch(o.Key)
		if match == nil {
			continue
		}
		at, err := time.Parse(timeLayout, match[2])
		if err != nil {
			continue
		}
		if e := (entry{folder: match[1], at: at, from: match[3], to: match[4]}); len(x) == 0 || x[len(x)-1].key() != e.key() {
			x = append(x, e)
		}
		last := &x[len(x)-1]
		last.bytes += o.Size
		if match[5] == "" {
			last.isComplete = true
		} else {
			number, _ := strconv.Atoi(match[5])
			last.parts = number + 1 // An interrupted delete leaves only the later ones.
		}
	}
	slices.SortStableFunc(x, func(a, b entry) int { return a.at.Compare(b.at) })
	return x
}

func (x index) in(folder string) (entries []entry) {
	for _, e := range x {
		if e.folder == folder && e.isComplete {
			entries = append(entries, e)
		}
	}
	return entries
}

// newest is zero if the folder is empty.
func (x index) newest(folder string) entry {
	for _, e := range slices.Backward(x) {
		if e.folder == folder && e.isComplete {
			return e
		}
	}
	return entry{}
}

// chain returns the segments that lead to one without a gap, and that one. Two primaries may have continued the same segment.
func (x index) chain(last entry) []entry {
	byEnd := map[string]entry{}
	for _, e := range x.in(logFolder) {
		byEnd[e.to] = e
	}
	var chain []entry
	for e, exists := last, last.isComplete; exists; e, exists = byEnd[e.from] {
		chain = append(chain, e)
		delete(byEnd, e.to)
	}
	slices.Reverse(chain)
	return chain
}

// plan is one way to restore.
type plan struct {
	base entry
	log  []entry
}

// plansTo returns the ways to the end of a segment, with the newest base backup first.
func (x index) plansTo(last entry) (plans []plan) {
	chain := x.chain(last)
	for _, base := range slices.Backward(x.in(baseFolder)) {
		if i := slices.IndexFunc(chain, func(e entry) bool { return e.from == base.from }); i >= 0 {
			plans = append(plans, plan{base, chain[i:]})
		} else if base.from == last.to {
			plans = append(plans, plan{base: base})
		}
	}
	return plans
}

// plans returns the ways to a time, or to the end of the archive if that is zero.
func (x index) plans(until time.Time) ([]plan, error) {
	bases, last := x.in(baseFolder), x.newest(logFolder)
	if len(bases) == 0 {
		return nil, agent.Rejection("the archive has no base backup")
	}
	if !until.IsZero() {
		if until.Before(bases[0].at) {
			return nil, agent.Rejection("the restore time is before the oldest backup; use " + format(roundUp(bases[0].at)) + " or later")
		}
		segments := x.in(logFolder)
		i := slices.IndexFunc(segments, func(e entry) bool { return !e.at.Before(until) })
		if i < 0 {
			return nil, agent.Rejection("the archive ends before the restore time; use an earlier time, or none to restore everything")
		}
		last = segments[i]
	}
	plans := slices.DeleteFunc(x.plansTo(last), func(p plan) bool { return !until.IsZero() && p.base.at.After(until) })
	if len(plans) == 0 {
		return nil, agent.Rejection("a part of the archive's log is missing; " + x.describeGaps() + "; use another restore time")
	}
	return plans, nil
}

// describeGaps is empty if every time between the oldest backup and the newest segment can be restored.
func (x index) describeGaps() string {
	var gaps []string
	var restorable time.Time
	inGap, reached := false, map[string]bool{}
	for _, e := range x {
		switch {
		case !e.isComplete, e.folder == verifiedFolder:
		case e.folder == baseFolder, reached[e.from]:
			if inGap {
				gaps = append(gaps, fmt.Sprint("between ", format(restorable), " and ", format(roundUp(e.at))))
			}
			reached[e.from], reached[e.to], restorable, inGap = true, true, e.at, false
		case !restorable.IsZero():
			inGap = true
		}
	}
	if inGap {
		gaps = append(gaps, "after "+format(restorable))
	}
	if len(gaps) == 0 {
		return ""
	}
	return "it cannot restore a time " + strings.Join(gaps, ", or ")
}

// expired returns what no restore to the cutoff or later needs, and the remains of uploads from before the newest base backup.
func (x index) expired(cutoff time.Time) (entries []entry) {
	// The oldest base backup that stays must lead to the present, which one of a former primary may not.
	var oldest entry
	for _, p := range slices.Backward(x.plansTo(x.newest(logFolder))) {
		if !p.base.at.After(cutoff) {
			oldest = p.base
		}
	}
	var logFrom time.Time
	if i := slices.IndexFunc(x, func(e entry) bool { return e.folder == logFolder && e.to == oldest.from }); i >= 0 {
		logFrom = x[i].at
	}
	keepFrom := map[string]time.Time{baseFolder: oldest.at, logFolder: logFrom, verifiedFolder: x.newest(verifiedFolder).at}
	newest := x.newest(baseFolder)
	for _, e := range x {
		if e.at.Before(keepFrom[e.folder]) || !e.isComplete && e.at.Before(newest.at) {
			entries = append(entries, e)
		}
	}
	return entries
}

func roundUp(t time.Time) time.Time { return t.Add(time.Second - 1).Truncate(time.Second) }

func format(t time.Time) string { return t.UTC().Format(time.RFC3339) }
