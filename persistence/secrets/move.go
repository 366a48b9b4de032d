package secrets

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/keyset"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// DataKeys tells which data key seals, and how far a change of it is.
func (e *Envelope) DataKeys(ctx context.Context) (persistence.KeyMove, error) {
	r, err := e.look(ctx)
	if r.move.Key == "" {
		r.move.Key = keyName(e.keys.Load().primary)
	}
	return r.move, err
}

// ChangeDataKeys adds a data key that nothing is sealed with yet; the Mover of the nodes
// does the rest. While a change is under way it begins no other one.
func (e *Envelope) ChangeDataKeys(ctx context.Context, now time.Time) (persistence.KeyMove, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for {
		r, err := e.read(ctx)
		if err != nil || r.move.Phase != persistence.KeysRest {
			return r.move, err
		}
		move := persistence.KeyMove{Phase: persistence.KeysSpread, Since: now, LoadedAt: now}
		err = e.edit(ctx, r, &move, func(m *keyset.Manager) error {
			id, err := m.Add(aead.AES256GCMKeyTemplate())
			move.Key = keyName(id)
			return err
		})
		if _, moved := persistence.RefusalOf(err); !moved {
			return move, err
		}
	}
}

// follow loads the keys of the phase and says so in the store, in the row that it read
// them from: a node never stands for keys that it does not have.
func (e *Envelope) follow(ctx context.Context, self persistence.Holder, now time.Time) (row, error) {
	r, err := e.look(ctx)
	if err != nil || r.move.Phase == persistence.KeysRest || r.move.Loaded[self.Node] == self.Incarnation {
		return r, err
	}
	loaded := map[string]int64{self.Node: self.Incarnation}
	for node, incarnation := range r.move.Loaded {
		if node != self.Node {
			loaded[node] = incarnation
		}
	}
	r.move.Loaded, r.move.LoadedAt = loaded, now
	if err := e.write(ctx, r); err != nil {
		return r, err
	}
	return e.look(ctx)
}

const (
	lookEvery = 5 * time.Second
	passEvery = time.Minute
	// settle is how long a command may be on its way with what its node sealed before it
	// had the new key. Old keys are dropped only after a pass that began later.
	settle   = 5 * time.Minute
	pageSize = 100
	patience = 10 * time.Minute
)

// MoverDeps are what a Mover is made of.
type MoverDeps struct {
	Keys  *Envelope
	Store interface {
		persistence.SealedValues
		ListMembers(ctx context.Context) ([]persistence.Member, error)
	}
	Clock clock.Clock
	Log   *slog.Logger
	Self  func() persistence.Holder
	// IsMine reports whether this node seals anew; two that do so do no harm.
	IsMine func() bool
}

// Mover brings a change of the data keys to its end, on every node. All it knows is in
// the store: whoever comes after a dead one goes on.
type Mover struct {
	deps   MoverDeps
	passed time.Time // when the last pass began
	stop   func()
}

// NewMover does nothing until Start, or Step.
func NewMover(deps MoverDeps) *Mover { return &Mover{deps: deps, stop: func() {}} }

// Start looks at the store once, because the keys may have changed since they were read
// and nothing may be sealed here with a dropped one; then it works until Stop.
func (m *Mover) Start(ctx context.Context) error {
	_, err := m.deps.Keys.follow(ctx, m.deps.Self(), m.deps.Clock.Now())
	if _, moved := persistence.RefusalOf(err); err != nil && !moved {
		return err
	}
	m.stop = worker.Worker{
		Failure:   "data key rotation is blocked",
		Every:     lookEvery,
		IsDelayed: true,
		Step:      func(ctx context.Context) (bool, error) { return false, m.Step(ctx) },
	}.Start(m.deps.Clock, m.deps.Log)
	return nil
}

// Stop may cut a pass short: the next one goes on.
func (m *Mover) Stop() { m.stop() }

// Step does what is due now. Another node that was faster is no trouble.
func (m *Mover) Step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := m.step(ctx)
	if _, moved := persistence.RefusalOf(err); moved {
		return nil
	}
	return err
}

func (m *Mover) step(ctx context.Context) error {
	now, keys := m.deps.Clock.Now(), m.deps.Keys
	r, err := keys.follow(ctx, m.deps.Self(), now)
	if err != nil || r.move.Phase == persistence.KeysRest || !m.deps.IsMine() {
		return err
	}
	members, err := m.deps.Store.ListMembers(ctx)
	if err != nil {
		return err
	}
	hasAll := len(r.move.Waits(members)) == 0
	if r.move.Phase == persistence.KeysSpread {
		if !hasAll {
			return nil
		}
		m.passed = time.Time{}
		return m.turn(ctx, r, persistence.KeyMove{Phase: persistence.KeysReseal, Key: r.move.Key, Since: now, LoadedAt: now}, sealWith(r.move.Key))
	}
	if !m.passed.IsZero() && now.Sub(m.passed) < passEvery {
		return nil
	}
	m.passed = now
	found, err := m.pass(ctx)
	if err != nil {
		return err
	}
	if hasAll && found == (tally{}) && now.Sub(r.move.LoadedAt) >= settle {
		return m.turn(ctx, r, persistence.KeyMove{Key: r.move.Key, Since: now, Resealed: r.move.Resealed}, dropOthers)
	}
	return m.note(ctx, found.resealed, found.heldBy)
}

// turn enters the next phase. What holds it up is told in the store, too.
func (m *Mover) turn(ctx context.Context, r row, next persistence.KeyMove, change func(*keyset.Manager) error) error {
	m.deps.Keys.mu.Lock()
	err := m.deps.Keys.edit(ctx, r, &next, change)
	m.deps.Keys.mu.Unlock()
	if e, is := errors.AsType[*hcp.Error](err); is && e.Reason == "key_moving" {
		return errors.Join(err, m.note(ctx, 0, e.Message+"; "+e.Hint))
	}
	if err != nil {
		return err
	}
	m.deps.Log.Info("data key rotation advanced", "phase", string(next.Phase), "key", next.Key, "resealed", next.Resealed)
	_, err = m.deps.Keys.follow(ctx, m.deps.Self(), next.Since)
	return err
}

// note adds to what the store tells of the change.
func (m *Mover) note(ctx context.Context, resealed int64, heldBy string) error {
	r, err := m.deps.Keys.look(ctx)
	if err != nil || resealed == 0 && r.move.HeldBy == heldBy {
		return err
	}
	r.move.Resealed += resealed
	r.move.HeldBy = heldBy
	return m.deps.Keys.write(ctx, r)
}

func sealWith(key string) func(*keyset.Manager) error {
	return func(m *keyset.Manager) error {
		handle, err := m.Handle()
		if err != nil {
			return err
		}
		for _, info := range handle.KeysetInfo().GetKeyInfo() {
			if keyName(info.GetKeyId()) == key {
				return m.SetPrimary(info.GetKeyId())
			}
		}
		return errors.New("the new key is missing")
	}
}

func dropOthers(m *keyset.Manager) error {
	handle, err := m.Handle()
	if err != nil {
		return err
	}
	info := handle.KeysetInfo()
	for _, key := range info.GetKeyInfo() {
		if key.GetKeyId() != info.GetPrimaryKeyId() {
			err = errors.Join(err, m.Delete(key.GetKeyId()))
		}
	}
	return err
}

// tally is what a pass found of older keys.
type tally struct {
	resealed int64
	moved    int64 // somebody else wrote them meanwhile: the next pass looks again
	heldBy   string
}

// pass seals anew whatever an older key has sealed.
func (m *Mover) pass(ctx context.Context) (t tally, err error) {
	for after := (persistence.SealedValue{}); ; {
		page, err := m.deps.Store.ListSealed(ctx, after, pageSize)
		if err != nil || len(page) == 0 {
			return t, err
		}
		for _, v := range page {
			if err := m.reseal(ctx, v, &t); err != nil {
				return t, err
			}
		}
		after = page[len(page)-1]
	}
}

func (m *Mover) reseal(ctx context.Context, v persistence.SealedValue, t *tally) error {
	keys := m.deps.Keys.keys.Load()
	if v.Kind == persistence.SealedRingKey && v.ID == DataKeys || keyOf(v.Sealed) == keys.primary {
		return nil
	}
	if !keys.knows(v.Sealed) {
		return nil // no key of the store opens it, whatever happens to them
	}
	next := m.deps.Keys.Renew(v.Sealed, v.Context)
	if keyOf(next) != keys.primary {
		t.heldBy = "the " + string(v.Kind) + " " + v.ID + " cannot be decrypted; save it again, or remove it"
		return nil
	}
	err := m.deps.Store.ReplaceSealed(ctx, v, next)
	if _, moved := persistence.RefusalOf(err); moved {
		t.moved++
		return nil
	}
	if err == nil {
		t.resealed++
	}
	return err
}
