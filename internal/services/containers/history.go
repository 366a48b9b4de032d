package containers

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// history is what an app stores about its revisions. Its methods are pure.
type history struct {
	// Port is that of its URL. Prepare sets it.
	Port int `json:"port"`
	// Queue is the one whose messages a function gets. It follows the spec only once the revision for them serves.
	Queue string `json:"queue,omitempty"`
	// Revisions has the oldest first.
	Revisions []revision `json:"revisions,omitempty"`
	// Split is in the gateways' documents, and Planned is what the running job works toward.
	Split   split `json:"split,omitempty"`
	Planned split `json:"planned,omitempty"`
	// Asked is the last Split that has followed from the spec, which then had Traffic. The two splits differ after a rollback.
	Asked   split             `json:"asked,omitempty"`
	Traffic map[string]string `json:"traffic,omitempty"`
	// IsRollback says that Planned does not follow from the spec.
	IsRollback bool `json:"rollback,omitempty"`
}

// split has the percentages of the requests, by the numbers of revisions. None is zero.
type split map[int]int

const (
	// keptRevisions bounds those that get no requests, and maxShares those that do.
	keptRevisions, maxShares = 10, 5
	// latest stands for the number of the newest revision.
	latest = 0
)

func (s split) String() string {
	var shares []string
	for _, number := range slices.Sorted(maps.Keys(s)) {
		shares = append(shares, fmt.Sprintf("%d=%d%%", number, s[number]))
	}
	return strings.Join(shares, ", ")
}

func parseTraffic(traffic map[string]string) (split, error) {
	if len(traffic) == 0 {
		return split{latest: 100}, nil
	}
	const hint = "for example, latest=10 and 3=90"
	shares, sum := split{}, 0
	for name, text := range traffic {
		number, numberErr := strconv.Atoi(name)
		percent, err := strconv.Atoi(text)
		if name != "latest" && (numberErr != nil || number < 1 || strconv.Itoa(number) != name) {
			return nil, invalid("/traffic", "invalid_revision", fmt.Sprintf("%.40q is neither the number of a revision nor latest", name), hint)
		}
		if err != nil || percent < 0 || percent > 100 {
			return nil, invalid("/traffic", "out_of_range", fmt.Sprintf("%.40q is not a whole number from 0 to 100", text), hint)
		}
		if sum += percent; percent > 0 {
			shares[number] = percent
		}
	}
	switch {
	case sum != 100:
		return nil, invalid("/traffic", "out_of_range", fmt.Sprintf("the percentages in traffic add up to %d instead of 100", sum),
			"an update keeps the entries that it does not name; set those to 0, or unset them")
	case len(shares) > maxShares:
		return nil, invalid("/traffic", "too_many", fmt.Sprintf("at most %d revisions can get requests", maxShares), hint)
	}
	return shares, nil
}

func (t template) equal(other template) bool {
	first, _ := json.Marshal(t) // Its fields always encode.
	second, _ := json.Marshal(other)
	return bytes.Equal(first, second)
}

func (t template) hasCodeOf(other template) bool {
	return t.Image == other.Image && t.Source == other.Source
}

func (h *history) isRolledBack() bool { return !maps.Equal(h.Split, h.Asked) }

// revision returns nil for a number that is not kept.
func (h *history) revision(number int) *revision {
	if i := slices.IndexFunc(h.Revisions, func(r revision) bool { return r.Number == number }); i >= 0 {
		return &h.Revisions[i]
	}
	return nil
}

// newest returns nil before the first deployment.
func (h *history) newest() *revision {
	if len(h.Revisions) == 0 {
		return nil
	}
	return &h.Revisions[len(h.Revisions)-1]
}

// latestNumber returns that of the revision which stands for the spec, or with isNew that of the next. A redeploy that has failed
// does not count, because any update would otherwise repeat it, and so end a rollback.
func (h *history) latestNumber(isNew bool) int {
	if isNew {
		return cmp.Or(h.newest(), &revision{}).Number + 1
	}
	for _, r := range slices.Backward(h.Revisions) {
		if r.IsProven || !r.IsRedeployed {
			return r.Number
		}
	}
	return 0
}

// needsRevision is also true after a deployment has failed, so that any update tries again.
func (h *history) needsRevision(t template) bool {
	newest := h.revision(h.latestNumber(false))
	return newest == nil || !newest.IsProven || !newest.Template.equal(t)
}

// splitOf resolves the spec's traffic. newest may be the number of a revision that is about to be made.
func (h *history) splitOf(traffic map[string]string, newest int) (split, error) {
	shares, err := parseTraffic(traffic)
	resolved := split{}
	for number, percent := range shares {
		if number == latest || number == newest {
			resolved[newest] += percent
		} else if err = h.checkProven("/traffic", number); err != nil {
			return nil, err
		} else {
			resolved[number] = percent
		}
	}
	return resolved, err
}

func (h *history) checkProven(pointer string, number int) error {
	if r := h.revision(number); r == nil || !r.IsProven {
		return invalid(pointer, "unknown_revision", fmt.Sprintf("revision %d is not kept, or has never been healthy", number),
			"choose one that the read revisions lists")
	}
	return nil
}

// rollbackTarget chooses a revision if number is 0.
func (h *history) rollbackTarget(number int) (int, error) {
	if number != 0 {
		return number, h.checkProven("/revision", number)
	}
	serving := slices.Max(append(slices.Collect(maps.Keys(h.Split)), 0))
	for _, r := range slices.Backward(h.Revisions) {
		if r.IsProven && r.Number < serving && (len(h.Split) == 1 && r.HasServed || h.Split[r.Number] > 0) {
			return r.Number, nil
		}
	}
	return 0, hcp.Errorf(hcp.CodeConflict, "no_earlier_revision", "no earlier revision has served").WithHint("name a revision, or deploy one")
}

// plan keeps a rollback in force until the spec asks for something else than before.
func (h *history) plan(asked split, traffic map[string]string) {
	h.Planned, h.IsRollback = asked, maps.Equal(asked, h.Asked) && maps.Equal(traffic, h.Traffic) && h.isRolledBack()
	if h.IsRollback {
		h.Planned = h.Split
	}
}

// candidates returns the revisions that must show that they are healthy: the running job's, and those that it gives requests.
func (h *history) candidates(job hcp.JobID) (all []*revision) {
	for i, r := range h.Revisions {
		if h.Planned != nil && h.Split[r.Number] == 0 && (h.Planned[r.Number] > 0 || r.Job == job) {
			all = append(all, &h.Revisions[i])
		}
	}
	return all
}

// commit puts the plan in force.
func (h *history) commit(traffic map[string]string) {
	if h.Planned == nil {
		return
	}
	if !h.IsRollback {
		h.Asked, h.Traffic = h.Planned, traffic
	}
	for number := range h.Split {
		isLeftBehind := h.IsRollback && number > slices.Max(slices.Collect(maps.Keys(h.Planned)))
		h.revision(number).HasServed = !isLeftBehind
	}
	h.Split, h.Planned = h.Planned, nil
	for number := range h.Split {
		h.revision(number).HasServed = true
	}
}

// add drops the oldest revisions that are not in use, and of those first the failed ones.
func (h *history) add(r revision, named split) {
	for _, isProven := range []bool{false, true} {
		for i := 0; len(h.Revisions) >= keptRevisions && i < len(h.Revisions); i++ {
			if old := h.Revisions[i]; old.IsProven == isProven && h.Split[old.Number]+h.Asked[old.Number]+named[old.Number] == 0 {
				h.Revisions = slices.Delete(h.Revisions, i, i+1)
				i--
			}
		}
	}
	h.Revisions = append(h.Revisions, r)
}
