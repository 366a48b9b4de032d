// Package controlplane is the role of hcp-agent on the members of a Kubernetes control plane. It runs etcd, the API server,
// the controller manager and the scheduler, whose units are in ../image. It needs hcpd only for new documents, and must
// never delete what may be the last copy of etcd's data. Start reading at role.Apply, role.converge and role.Observe.
package controlplane

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"reflect"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/controllers"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type role struct {
	dial        agent.Dial
	clk         clock.Clock
	log         *slog.Logger
	controllers *controllers.Controllers

	convergeNow, routeNow, backUpNow signal

	started  map[engine]bool             // Only converge uses it.
	shrunkAt int64                       // Only makeRoom uses this revision.
	routes   map[netip.Prefix]netip.Addr // Only routePods uses it.
	observer observer                    // Only Observe uses it.

	credentialsMu sync.Mutex // admits one writer
	leaderMu      sync.Mutex // is held until a leader's work has ended

	mu       sync.Mutex
	state    state
	problems map[string]problem // by the type of their condition
	results  map[string]string  // as in k8s.Status
}

// state is what Apply, Observe and the chores share. What it refers to is never modified.
type state struct {
	spec        *spec
	health      health
	archive     archive
	unreachable []string
	log         []string
}

// New returns the role, which does nothing until its first document.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Outgoing {
	return &role{
		dial:        dial,
		clk:         clk,
		log:         log,
		convergeNow: make(signal, 1),
		routeNow:    make(signal, 1),
		backUpNow:   make(signal, 1),
		started:     map[engine]bool{},
		problems:    map[string]problem{},
		results:     map[string]string{},
	}
}

// OpensConnections lets the API server reach kubelets, webhooks and aggregated APIs.
func (*role) OpensConnections() {}

// Apply leaves all that can take long to the chores, because a restore must also reach a member whose engines are down.
// Observe reports the member as ready only when they have caught up.
func (r *role) Apply(ctx context.Context, d protocol.Document) error {
	r.credentialsMu.Lock()
	defer r.credentialsMu.Unlock()
	s, err := parse(d)
	if err != nil {
		return agent.Rejection(err.Error())
	}
	if isAbsent(k8s.BinDir(s.version)) {
		return agent.Rejection("the member's image does not have Kubernetes " + s.version)
	}
	previous := r.current().spec
	if err := errors.Join(s.connect(previous, r.dial), s.writeCredentials(r.clk.Now()), s.writeResolver()); err != nil {
		return err
	}
	if previous == nil {
		r.controllers = controllers.New(s.api, controllers.SandboxedHelm(helmKubeconfig), r.clk, r.log)
	}
	r.controllers.Configure(d.Generation, s.config)
	r.update(func(st *state) { st.spec = s })

	if previous == nil {
		r.startChores(context.WithoutCancel(ctx), s)
	} else if !reflect.DeepEqual(previous.Backups, s.Backups) {
		r.backUpNow.raise()
	}
	r.convergeNow.raise()
	r.routeNow.raise()
	return nil
}

func (r *role) startChores(ctx context.Context, s *spec) {
	go s.api.Watch(ctx, nodesPath, r.routeNow)
	for _, c := range []chore{
		{work: r.converge, condition: "start_failed", pause: 10 * time.Second, early: r.convergeNow, isUrgent: true},
		{work: r.routePods, condition: "pod_routes_failed", pause: time.Minute, early: r.routeNow, isUrgent: true},
		{work: (&contender{role: r}).contend, condition: "failover_failed", pause: 500 * time.Millisecond},
		{work: r.callPeers, pause: 2 * time.Second},
		{work: r.maintainEtcd, condition: "storage_low", pause: 10 * time.Second},
		{work: r.diagnose, condition: "engine_failed", pause: 5 * time.Second},
		{work: r.readLog, condition: "log_failed", pause: 15 * time.Second},
		{work: r.renewCredentials, condition: "renewal_failed", pause: time.Minute},
	} {
		go r.repeat(ctx, c)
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

// finish records the result of a backup request, or of a phase of a restore.
func (r *role) finish(key string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[key] = ""
	if err != nil {
		r.results[key] = err.Error()
	}
}

func (r *role) result(key string) (failure string, hasEnded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failure, hasEnded = r.results[key]
	return failure, hasEnded
}
