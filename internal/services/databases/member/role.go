package member

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Options are what a role is made of.
type Options struct {
	Engine   Engine
	Contract contract.Engine
	Account  Account
	Journal  *Journal
	Dial     agent.Dial
	Clock    clock.Clock
	Log      *slog.Logger
}

type role struct {
	Options
	chores      *Chores
	reconcileMu sync.Mutex
	scratchMu   sync.Mutex

	mu       sync.Mutex
	state    state
	finished map[string]string // the result of each task
}

// state is what Apply, Observe and the chores share.
type state struct {
	spec    *Spec  // the newest valid document
	inForce *Spec  // the newest that Configure has finished with
	term    string // as last inspected

	reconciled     *Spec
	reconciledTerm string
	reconcileErr   error

	restoring *archive.Archive
	damage    string   // as in damageFile
	custody   *custody // nil unless this is the primary of a database with backups
}

// New returns the role, which does nothing until its first document.
func New(o Options) agent.Role {
	return &role{Options: o, chores: NewChores(o.Clock, o.Log), finished: map[string]string{}}
}

func (r *role) update(change func(*state)) state {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.state)
	return r.state
}

func (r *role) current() state { return r.update(func(*state) {}) }

// Apply never waits for long, because the next document may be what it is waiting for.
func (r *role) Apply(ctx context.Context, d protocol.Document) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	s, err := r.accept(d)
	if err != nil {
		return err
	}
	if s.IsFounder() && s.Restore != nil && IsAbsent(DataDir) {
		return r.startRestore(ctx, s)
	}
	if err := r.Engine.Configure(ctx, s); err != nil {
		return err
	}
	if r.update(func(st *state) { st.inForce = s }).term == "" {
		return nil
	}
	return r.reconcile(ctx)
}

func (r *role) accept(d protocol.Document) (*Spec, error) {
	s, err := Parse(d, r.Contract)
	if err != nil {
		return nil, agent.Rejection(err.Error())
	}
	if previous := r.current().spec; previous != nil {
		s.Machine = previous.Machine
	} else if err := r.prepare(); err != nil {
		return nil, err
	}
	s.Machine, err = Measure(s.Machine)
	err = errors.Join(err, r.Account.WriteFile(CAFile, s.TLS.CA), r.Account.WriteFile(IdentityFile, s.TLS.Certificate+s.TLS.Key))
	if err == nil {
		r.update(func(st *state) { st.spec = s })
	}
	return s, err
}

// prepare runs before the first document is accepted.
func (r *role) prepare() error {
	damage, err := os.ReadFile(damageFile)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	r.update(func(st *state) { st.damage = string(damage) })
	return errors.Join(err, r.Account.MakeDir(ConfigDir), r.Account.MakeDir(HomeDir), os.RemoveAll(scratchDir), os.RemoveAll(SnapshotDir))
}

// remeasure follows the volume, which fills and grows without a new document.
func (st *state) remeasure() {
	if st.inForce != st.spec {
		return
	}
	if machine, err := Measure(st.spec.Machine); err == nil && machine != st.spec.Machine {
		next := *st.spec
		next.Machine = machine
		st.spec, st.inForce = &next, &next
	}
}

func (r *role) reconcile(ctx context.Context) error {
	r.reconcileMu.Lock()
	defer r.reconcileMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	before := r.current()
	err := r.Engine.Reconcile(ctx, before.inForce)
	r.update(func(st *state) {
		st.reconciled, st.reconcileErr = before.inForce, err
		if err == nil || errors.Is(err, ErrOutdated) {
			st.reconciledTerm = before.term
		}
	})
	if errors.Is(err, ErrOutdated) {
		return nil
	}
	return err
}

// isCurrent reports whether this is the primary, and no member has put a newer document in force.
func (st state) isCurrent() bool {
	return st.term != "" && st.term == st.reconciledTerm && st.reconciled == st.spec && st.reconcileErr == nil
}
