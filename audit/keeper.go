package audit

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// Store is what the keeper needs of one.
type Store interface {
	persistence.Committer
	persistence.AuditLog
}

// Deps are what a keeper is made of.
type Deps struct {
	Store Store
	// Key signs the seals; every node has the same.
	Key   ed25519.PrivateKey
	Clock clock.Clock
	NewID func(hcp.IDKind) string
	Log   *slog.Logger
	// IsMine reports whether this node keeps the log now.
	IsMine func() bool
	// Heads is the file that each signed head is appended to.
	Heads string
	// Keep is how long rows are kept; 0: for ever.
	Keep time.Duration
}

const (
	sealEvery  = time.Second
	sweepEvery = 5 * time.Second
	purgeEvery = time.Hour
	// logEvery is how often a head is also written to the log.
	logEvery = time.Minute
	// sealRows is about how many rows one seal covers at most.
	sealRows = 1000
	patience = 30 * time.Second
	// longestCall is more than any request takes, including an upload.
	longestCall = 3 * time.Hour
)

// Keeper works until it is stopped.
type Keeper struct {
	deps  Deps
	heads *heads
	stops []func()

	isChecked bool // the file's last head was looked for in the log
	swept     time.Time
	logged    time.Time
}

// Start begins to keep the log.
func Start(deps Deps) *Keeper {
	k := &Keeper{deps: deps, heads: &heads{path: deps.Heads}}
	sealer := worker.Worker{Every: sealEvery, Step: worker.Do(func(context.Context) { k.work() })}
	k.stops = append(k.stops, sealer.Start(deps.Clock, deps.Log))
	if deps.Keep > 0 { // It runs beside the sealing, because the first purge may take long.
		purge := func(ctx context.Context) { k.must("failed to purge old audit rows", k.Purge(ctx)) }
		purger := worker.Worker{Every: purgeEvery, Timeout: purgeEvery, IsLeader: deps.IsMine, Step: worker.Do(purge)}
		k.stops = append(k.stops, purger.Start(deps.Clock, deps.Log))
	}
	return k
}

// Stop seals what is there and ends.
func (k *Keeper) Stop() {
	for _, stop := range k.stops {
		stop()
	}
	k.work()
}

// work does what is due. Trouble is logged and tried again with the next tick.
func (k *Keeper) work() {
	if !k.deps.IsMine() {
		k.isChecked = false // somebody else writes meanwhile, and to another file
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	now := k.deps.Clock.Now()
	if !k.isChecked {
		k.must("failed to compare the audit log with its saved heads", k.compare(ctx))
	}
	k.must("the audit log could not be sealed", k.Seal(ctx))
	if now.Sub(k.swept).Abs() >= sweepEvery {
		k.swept = now
		k.must("failed to close the audit records of unfinished requests", k.Sweep(ctx))
	}
}

func (k *Keeper) must(what string, err error) { faultlog.Warn(k.deps.Log, err, what) }

// Seal covers all rows that wait for it. Another node that was faster is no trouble.
func (k *Keeper) Seal(ctx context.Context) error {
	for {
		tail, err := k.deps.Store.AuditTail(ctx, sealRows)
		if err != nil || len(tail.Marks) == 0 {
			return err
		}
		s := hcp.SealAudit(tail.Last, tail.Marks, k.deps.Clock.Now(), k.deps.Key)
		err = k.deps.Store.SealAudit(ctx, s, tail.Batches)
		if _, isLate := persistence.RefusalOf(err); isLate {
			return nil
		}
		if err != nil {
			return err
		}
		faultlog.Error(k.deps.Log, k.heads.append(s.AuditHead), "failed to save a head of the audit log outside the database", "file", k.deps.Heads)
		if s.Time.Sub(k.logged).Abs() >= logEvery {
			k.logged = s.Time
			k.deps.Log.Info("the audit log is sealed", "seal", s.N, "rows", s.Count, "hash", s.Hash, "time", s.Time, "public_key", s.PublicKey, "signature", s.Signature)
		}
		if len(tail.Marks) < sealRows {
			return nil
		}
	}
}

// Sweep writes the rows of calls whose end nobody wrote: what they did is not known.
func (k *Keeper) Sweep(ctx context.Context) error {
	const atOnce = 100
	for {
		stale, err := k.deps.Store.StaleCalls(ctx, clock.Lagging(k.deps.Clock, longestCall), atOnce)
		if err != nil {
			return err
		}
		for _, o := range stale {
			id := o.Record.RequestID
			c := persistence.Commit{Closed: []hcp.RequestID{id}}
			// The owner of what it asked for may have accepted it all the same.
			rows, err := k.deps.Store.ListAudit(ctx, persistence.AuditFilter{RequestID: id, Kind: hcp.AuditCall, Page: persistence.Page{Limit: 1}})
			if err != nil {
				return err
			}
			if len(rows) == 0 {
				c.Audit = []hcp.AuditRecord{o.Record}
			}
			if err := k.deps.Store.Commit(ctx, c); err != nil {
				return err
			}
		}
		if len(stale) < atOnce {
			return nil
		}
	}
}

// Purge drops rows that are older than they are kept, a seal at a time, and says so
// in the log itself.
func (k *Keeper) Purge(ctx context.Context) error {
	now := k.deps.Clock.Now()
	before := clock.Lagging(k.deps.Clock, k.deps.Keep).Add(-k.deps.Keep)
	head, err := k.deps.Store.SealBefore(ctx, before)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	rows, err := k.deps.Store.CutAudit(ctx, hcp.CutAudit(head, before, now, k.deps.Key))
	if err != nil || rows == 0 {
		return err
	}
	return k.deps.Store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{{ID: hcp.AuditID(k.deps.NewID(hcp.KindAudit)), Kind: hcp.AuditSystem, Time: now,
		Actor: "hcp", Action: "audit.purge", Target: hcp.LRNOf("system", "audit"), Result: "ok", Count: rows, Reason: "rows before " + before.Format(time.RFC3339) + " were removed by retention"}}})
}
