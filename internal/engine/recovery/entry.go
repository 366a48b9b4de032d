package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// head describes an entry of the log. Its times are in microseconds.
type head struct {
	ID string `json:"id"`
	// The row was read in Epoch, between the event positions From and Until, at the time At.
	Epoch string `json:"e"`
	From  int64  `json:"f"`
	Until int64  `json:"u"`
	At    int64  `json:"t"`

	// Changed is the row's own time of its last change. Version is the sum of its version and those of its attachments.
	Changed int64 `json:"c,omitempty"`
	Version int64 `json:"v,omitempty"`
	// IsGone marks a tombstone, which has no body.
	IsGone bool `json:"x,omitempty"`
}

// replaces reports whether h is the later of two entries of one ID. Between epochs the row's own time decides, so that a
// row that a restore has brought back never replaces a newer one.
func (h head) replaces(other head) bool {
	if h.Epoch == other.Epoch {
		return cmp.Or(cmp.Compare(h.From, other.From), cmp.Compare(h.At, other.At)) > 0
	}
	return cmp.Or(cmp.Compare(h.Changed, other.Changed), cmp.Compare(h.Version, other.Version), cmp.Compare(h.At, other.At)) > 0
}

// entry is a row or a tombstone. body is the JSON of a payload.
type entry struct {
	head
	body []byte
}

// payload has the secrets decrypted, because a restored store may lack their data key. The files are encrypted as a whole.
type payload struct {
	Lost
	Secrets map[string][]byte `json:"secrets,omitempty"`
}

const recordLineage persistence.RecordKind = "recovery_lineage"

const (
	lineageID    = "recovery-lineage"
	maxAncestors = 1000
)

// lineage says which events a store has. An epoch is a run of the store without a restore, within which the positions of
// events order everything.
type lineage struct {
	Epoch      string       `json:"epoch"`
	Generation string       `json:"generation"`
	Freeze     hcp.FreezeID `json:"freeze,omitempty"` // of the last observe mode
	Ancestors  []ancestor   `json:"ancestors,omitempty"`
}

// ancestor is a former epoch, of which the store has the events up to End.
type ancestor struct {
	Epoch string `json:"epoch"`
	End   int64  `json:"end"`
}

// includes reports whether the store has been through the state in which an entry was read. If it lacks the row, that has
// been deleted since.
func (n lineage) includes(h head) bool {
	return h.Epoch == n.Epoch || slices.ContainsFunc(n.Ancestors, func(a ancestor) bool { return a.Epoch == h.Epoch && h.Until < a.End })
}

// currentLineage begins an epoch if the store has been restored, or if it is still in the epoch ended.
func currentLineage(ctx context.Context, store persistence.Store, ended string) (lineage, error) {
	for {
		var n lineage
		var freeze hcp.Freeze
		version, err := readRecord(ctx, store, recordLineage, lineageID, &n)
		if err != nil {
			return n, err
		}
		if _, err := readRecord(ctx, store, persistence.RecordFreeze, hcp.Freeze{Observe: true}.Key(), &freeze); err != nil {
			return n, err
		}
		generation, err := store.Generation(ctx)
		if err != nil || n.Epoch != ended && n.Generation == generation && (freeze.ID == "" || freeze.ID == n.Freeze) {
			return n, err
		}
		end, err := store.LastPosition(ctx)
		if err != nil {
			return n, err
		}
		if n.Epoch != "" {
			n.Ancestors = append(n.Ancestors[max(len(n.Ancestors)-maxAncestors, 0):], ancestor{Epoch: n.Epoch, End: end})
		}
		n.Epoch, n.Generation, n.Freeze = rand.Text()[:12], generation, freeze.ID
		err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{put(recordLineage, lineageID, version, n)}})
		if !isRefused(err, persistence.RefusedVersion) { // Otherwise another node was faster.
			return n, err
		}
	}
}

func (h head) time() time.Time { return time.UnixMicro(h.At).UTC() }
