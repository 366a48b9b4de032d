// Package guest is the role of hcp-agent on the members of a PostgreSQL database. It configures Patroni, etcd, pgBackRest
// and PgBouncer, whose units and scripts are in ../image. It must not choose the primary, which is Patroni's job, and
// needs hcpd for nothing but new documents. Start reading at role.Apply and role.Observe.
package guest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The files of the image know these paths too.
const (
	configDir = "/run/hcp-postgres"
	imageDir  = "/usr/lib/hcp-postgres"
	binDir    = "/usr/lib/postgresql/15/bin"
	homeDir   = agent.DataDir + "/postgres"
	dataDir   = homeDir + "/data"
	etcdDir   = homeDir + "/etcd"
	trialDir  = homeDir + "/trial"
	probeDir  = "/var/lib/postgresql/probe"
)

const patroniUnit, poolerUnit = "hcp-patroni", "hcp-pgbouncer"

type role struct {
	dial    agent.Dial
	clk     clock.Clock
	log     *slog.Logger
	chores  *member.Chores
	journal *member.Journal

	loaded   map[string]string // the digest of each unit's configuration; only Apply uses it
	observer observer          // only Observe uses it

	settingsMu, catalogMu, repositoryMu, recoveryMu sync.Mutex // Each admits one writer.

	mu       sync.Mutex
	state    state
	finished map[string]string // the result of each task
}

// state is what Apply, Observe and the chores share. What it refers to is never modified.
type state struct {
	spec     *spec          // the newest valid document
	inForce  *spec          // the newest whose settings PostgreSQL has loaded, and whose tasks may therefore run
	sizedFor member.Machine // what those settings assume

	// These hold only as long as the member is the primary of that timeline.
	reconciledTimeline, committedTimeline int
	reconciled                            *spec
	catalogErr                            error

	repository
}

// New returns the role, which does nothing until its first document.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Role {
	return &role{
		dial: dial, clk: clk, log: log, chores: member.NewChores(clk, log),
		journal: &member.Journal{Units: []string{patroniUnit, poolerUnit}, Literals: literals},
		loaded:  map[string]string{}, finished: map[string]string{},
	}
}

func (r *role) current() state {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *role) update(change func(*state)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.state)
}

// Apply never waits for long, because the next document may be what it is waiting for.
func (r *role) Apply(ctx context.Context, d protocol.Document) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	s, err := r.accept(ctx, d)
	if err != nil {
		return err
	}
	steps := []func(context.Context, *spec) error{
		r.writeFiles, r.startEtcd, r.startPooler, r.shareSettings, r.initialize, r.startPatroni, r.enforce,
	}
	for _, step := range steps {
		if err := step(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// accept makes a document the current one, unless PostgreSQL would not start with it.
func (r *role) accept(ctx context.Context, d protocol.Document) (*spec, error) {
	previous := r.current().spec
	if previous != nil && previous.Generation == d.Generation {
		return previous, nil
	}
	s, err := parse(d, r.dial)
	if err != nil {
		return nil, agent.Rejection(err.Error())
	}
	if previous == nil {
		if err := errors.Join(account.MakeDir(configDir), account.MakeDir(homeDir), os.RemoveAll(trialDir)); err != nil {
			return nil, err
		}
	}
	if err := tryParameters(ctx, s); err != nil {
		return nil, err
	}
	r.update(func(st *state) {
		st.spec = s
		if st.bucket != s.Bucket() {
			st.repository = repository{bucket: s.Bucket()}
		}
	})
	return s, nil
}

func (r *role) writeFiles(_ context.Context, s *spec) error {
	r.settingsMu.Lock()
	defer r.settingsMu.Unlock()
	_, _, err := r.writeSettings(s)
	return err
}

func (r *role) startEtcd(ctx context.Context, s *spec) error {
	return etcd.Server{
		Client: s.client, Document: s.Document, MayInitialize: s.MayInitialize,
		Dir: etcdDir, EnvironmentFile: configDir + "/etcd.env", Account: account,
	}.Start(ctx)
}

func (r *role) startPooler(ctx context.Context, s *spec) error {
	users, limits := poolerUsers(s), poolerLimits(s)
	if err := errors.Join(writeConfig("pgbouncer.users", users), writeConfig("pgbouncer.ini", limits)); err != nil {
		return err
	}
	return r.startUnit(ctx, poolerUnit, member.Digest(s.TLS.Certificate, users, limits))
}

func (r *role) startPatroni(ctx context.Context, s *spec) error {
	if err := s.client.CheckVersion(ctx); err != nil {
		return err
	}
	return r.startUnit(ctx, patroniUnit, member.Digest(s.TLS.Certificate))
}

// startUnit also reloads a running unit whose configuration may have changed.
func (r *role) startUnit(ctx context.Context, unit, configuration string) error {
	if r.loaded[unit] == configuration {
		return nil // systemd keeps it running.
	}
	if err := member.Systemctl(ctx, "reload-or-restart", unit); err != nil {
		return err
	}
	r.loaded[unit] = configuration
	return nil
}

// enforce is the part of Apply that needs a running server.
func (r *role) enforce(ctx context.Context, s *spec) error {
	if member.IsAbsent(dataDir) {
		return agent.Fault{Reason: "copying", Message: "the member is waiting for its copy of the primary's data", IsInProgress: true}
	}
	if err := r.loadSettings(ctx); isStarting(err) {
		return agent.Fault{Reason: "starting", Message: "PostgreSQL is starting or recovering; see the logs", IsInProgress: true}
	} else if err != nil {
		return err
	}
	if err := r.chores.Await(ctx, 5*time.Second, "Patroni to load its settings", s.isKnownToPatroni); err != nil {
		return err
	}
	if err := endSessions(ctx, s); err != nil {
		return err
	}
	r.update(func(st *state) { st.inForce = s })
	return r.reconcile(ctx, s)
}

// isStarting reports whether an error says that the server takes no connections yet.
func isStarting(err error) bool {
	const cannotConnectNow = "57P03"
	if refusal, isRefused := errors.AsType[*pgconn.PgError](err); isRefused {
		return refusal.Code == cannotConnectNow
	}
	_, cannotConnect := errors.AsType[*pgconn.ConnectError](err)
	return cannotConnect
}
