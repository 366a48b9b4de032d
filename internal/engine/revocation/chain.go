package revocation

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// The store has a copy of the journal. Every node fills its files from that, also after a crash or a failed write.
const (
	recordEntry persistence.RecordKind = "revocation"
	recordHead  persistence.RecordKind = "revocation_head"

	headID = "revocation-head"
)

// batchSize bounds the records of one commit. PostgreSQL has space for only a few thousand locks.
const batchSize = 200

// position identifies an entry. A chain is a run of entries between which no revocation is missing. A new one begins, with
// a higher number, whenever that cannot be shown.
type position struct {
	Chain int64 `json:"chain"`
	Seq   int64 `json:"seq"`
}

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.Chain, other.Chain), cmp.Compare(p.Seq, other.Seq))
}

// entry is one commit. One without changes only shows that the journal was being kept at its time.
type entry struct {
	position
	// Previous is the sum of the entry before it.
	Previous string    `json:"previous,omitempty"`
	Time     time.Time `json:"time"`
	Changes  []change  `json:"changes,omitempty"`

	body []byte
	sum  string
}

// signer authenticates entries with a key of the installation.
type signer []byte

func (key signer) sum(body []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(body)
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

func (key signer) decode(body []byte) (entry, error) {
	e := entry{body: body, sum: key.sum(body)}
	err := json.Unmarshal(body, &e)
	return e, err
}

// head is the end of the store's copy. Its version orders the commits that add entries.
type head struct {
	position
	Sum  string    `json:"sum"`
	Time time.Time `json:"time"`
	// First is where the chain begins, and Oldest the first entry of any chain that the store still has.
	First  int64 `json:"first"`
	Oldest int64 `json:"oldest"`
	// Unshared names the records that a replay has changed in a home region, until the other regions are told.
	Unshared []region.Change `json:"unshared,omitempty"`

	version int64
}

// start is the first entry that the files must have.
func (h head) start() int64 { return max(h.First, h.Oldest) }

// next returns the entry that continues the chain.
func (h head) next(key signer, now time.Time, changes []change) entry {
	e := entry{position: position{Chain: h.Chain, Seq: h.Seq + 1}, Previous: h.Sum, Time: now.UTC(), Changes: changes}
	e.body = encode(e)
	e.sum = key.sum(e.body)
	return e
}

// isContinuedBy reports whether the entries follow the head and each other without a gap.
func (h head) isContinuedBy(entries []entry) bool {
	for _, e := range entries {
		if e.Chain != h.Chain || e.Seq != h.Seq+1 || e.Previous != h.Sum {
			return false
		}
		h.Seq, h.Sum = e.Seq, e.sum
	}
	return true
}

func entryID(seq int64) string { return fmt.Sprintf("%016d", seq) }

// commitHead stores the head and any new entries together with a commit. It updates h only if that succeeds.
func (j *Journal) commitHead(ctx context.Context, h *head, c persistence.Commit, entries ...entry) error {
	next := *h
	c.Records = slices.Clone(c.Records)
	for _, e := range entries {
		record := persistence.Record{Kind: recordEntry, ID: entryID(e.Seq), Body: e.body}
		c.Records = append(c.Records, persistence.RecordChange{Record: record})
		next.position, next.Sum, next.Time = e.position, e.sum, e.Time
		j.latest = e
	}
	next.Oldest = max(next.Oldest, 1)
	c.Records = append(c.Records, region.Put(recordHead, headID, h.version, next))
	if err := j.Store.Commit(ctx, c); err != nil {
		return err
	}
	next.version++
	*h = next
	return nil
}

func readRecord(ctx context.Context, store persistence.Catalogue, kind persistence.RecordKind, id string,
) (_ persistence.Record, exists bool, _ error) {
	r, err := store.GetRecord(ctx, kind, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return persistence.Record{}, false, nil
	}
	return r, err == nil, err
}

func (j *Journal) readHead(ctx context.Context) (h head, _ error) {
	r, exists, err := readRecord(ctx, j.Store, recordHead, headID)
	if exists {
		h.version = r.Version
		err = json.Unmarshal(r.Body, &h)
	}
	return h, err
}

func (j *Journal) readEntry(ctx context.Context, seq int64) (entry, error) {
	r, err := j.Store.GetRecord(ctx, recordEntry, entryID(seq))
	if err != nil {
		return entry{}, err
	}
	return j.key.decode(r.Body)
}

// readEntries returns the store's entries with the numbers from first to last.
func (j *Journal) readEntries(ctx context.Context, first, last int64) (entries []entry, _ error) {
	if last-first < batchSize {
		for seq := max(first, 1); seq <= last; seq++ {
			e, err := j.readEntry(ctx, seq)
			if err != nil {
				return nil, err
			}
			entries = append(entries, e)
		}
		return entries, nil
	}
	records, err := j.Store.ListRecords(ctx, recordEntry, "")
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		e, err := j.key.decode(r.Body)
		if err != nil {
			return nil, err
		}
		if first <= e.Seq && e.Seq <= last {
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.Seq, b.Seq) })
	return entries, nil
}
