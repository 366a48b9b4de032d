package hcp

import "time"

// KindBulk is the prefix of a bulk's id.
const KindBulk IDKind = "blk"

// BulkID names a bulk.
type BulkID string

// Bulk is one call about many VMs. It stands before the first item is asked for, so that
// whoever repeats the call goes on with the same items. How it goes is not in it: that
// is what its jobs say.
type Bulk struct {
	ID          BulkID     `json:"id"`
	Verb        Verb       `json:"verb"`
	Project     ProjectID  `json:"project"`
	By          string     `json:"by"`
	Fingerprint string     `json:"fingerprint"` // of the request
	Items       []BulkItem `json:"items"`
	CreatedAt   time.Time  `json:"created_at"`
	AskedAt     time.Time  `json:"asked_at,omitzero"` // since when every item has its answer
}

// BulkItem is one VM of a bulk: not asked for yet, accepted with a job, or refused.
type BulkItem struct {
	Name  string `json:"name"`
	VM    VMID   `json:"vm,omitempty"`
	Job   JobID  `json:"job,omitempty"`
	Fault *Fault `json:"fault,omitempty"`
}

// BulkState is the state of a bulk as its items add up to.
type BulkState string

const (
	BulkRunning   BulkState = "running"
	BulkSucceeded BulkState = "succeeded"
	BulkPartial   BulkState = "partial" // some failed
	BulkFailed    BulkState = "failed"  // all did
)

// BulkStates lists every state.
func BulkStates() []BulkState {
	return []BulkState{BulkRunning, BulkSucceeded, BulkPartial, BulkFailed}
}

// BulkItemState is the state of the item's job, or one of these.
type BulkItemState string

const (
	BulkItemAsked     BulkItemState = "asked"     // its answer is not there yet
	BulkItemUnchanged BulkItemState = "unchanged" // it was so already
	BulkItemRefused   BulkItemState = "refused"
	BulkItemNotAsked  BulkItemState = "not_asked" // the call was cut: the same call goes on with it
)

// BulkItemStates lists every state of an item.
func BulkItemStates() []BulkItemState {
	all := []BulkItemState{BulkItemAsked, BulkItemUnchanged, BulkItemRefused, BulkItemNotAsked}
	for _, s := range JobStates() {
		all = append(all, BulkItemState(s))
	}
	return all
}

// Outcome says whether the item has ended, and well.
func (s BulkItemState) Outcome() (isFinal, isGood bool) {
	switch s {
	case BulkItemUnchanged, BulkItemState(JobSucceeded):
		return true, true
	case BulkItemRefused, BulkItemNotAsked:
		return true, false
	}
	return JobState(s).Final(), false
}

// BulkStateOf adds the items up.
func BulkStateOf(items []BulkItemState) (state BulkState, succeeded, failed int) {
	running := 0
	for _, s := range items {
		switch isFinal, isGood := s.Outcome(); {
		case !isFinal:
			running++
		case isGood:
			succeeded++
		default:
			failed++
		}
	}
	switch {
	case running > 0:
		state = BulkRunning
	case failed == 0:
		state = BulkSucceeded
	case succeeded == 0:
		state = BulkFailed
	default:
		state = BulkPartial
	}
	return state, succeeded, failed
}
