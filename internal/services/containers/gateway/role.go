//go:build linux

// Package gateway is the role of hcp-agent on the two members of a container environment. The active one takes all requests,
// scales the pods, runs the triggers and sends the logs to hcpd. It needs hcpd only for changes, messages and logs.
// Start reading at role.Apply.
package gateway

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/fleet"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/podroutes"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/pair"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type role struct {
	clk      clock.Clock
	dial     agent.Dial
	call     agent.Call
	election *pair.Election
	isActive atomic.Bool
	// stalled has the cause for each consumer that cannot receive.
	stalled sync.Map
	// inForce is nil until the first document is. The fields below it are set before that.
	inForce atomic.Pointer[served]

	fleet   *fleet.Fleet
	sources *sources
	shipper *shipper
	// listeners are by the IDs of their apps. Only Apply uses them.
	listeners map[string]listener
}

type served struct {
	apps    map[string]fleet.App
	digests map[string]workload.Digest
}

type listener struct {
	activator *activator.App
	server    *http.Server
	// consumers has the function that stops each, by its queue.
	consumers map[string]context.CancelFunc
}

// New returns the role, which does nothing until its first document.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Role {
	return &role{clk: clk, dial: dial, election: pair.New(clk, log), listeners: map[string]listener{}}
}

func (*role) OpensConnections() {}

func (*role) HasNoVolume() {}

func (r *role) UseCalls(call agent.Call) { r.call = call }

func (r *role) Apply(ctx context.Context, d protocol.Document) error {
	var c workload.Config
	if err := json.Unmarshal(d.Config, &c); err != nil {
		return agent.Rejection(err.Error())
	}
	if r.fleet == nil {
		if err := r.start(context.WithoutCancel(ctx), d); err != nil {
			return err
		}
	}
	// A source that cannot be fetched delays the report, but must not hold up the other apps.
	late := r.sources.fetch(ctx, c)
	for id, l := range r.listeners {
		if _, isListed := c.Apps[id]; !isListed {
			r.consume(ctx, id, l, nil)
			late = errors.Join(late, l.server.Close())
			delete(r.listeners, id)
		}
	}
	apps := map[string]fleet.App{}
	for id, app := range c.Apps {
		l, err := r.listenerOf(id, app)
		if err != nil {
			return err
		}
		apps[id] = fleet.App{App: app, Activator: l.activator}
	}
	if err := r.fleet.Configure(c.Cluster, apps); err != nil {
		return agent.Rejection("the cluster's settings are not valid: " + err.Error())
	}
	r.inForce.Store(&served{apps, c.Digests()})
	for id, app := range c.Apps {
		r.consume(context.WithoutCancel(ctx), id, r.listeners[id], app.Queues)
	}
	return errors.Join(late, r.election.Configure(d, c.Active))
}

// start begins what lasts as long as the agent.
func (r *role) start(ctx context.Context, d protocol.Document) error {
	r.sources = &sources{dir: "/var/cache/hcp-sources", call: r.call}
	r.shipper = &shipper{}
	links := control{address: d.Network.VirtualIPs[pair.Address], secret: d.Secret, sources: r.sources}
	pods := fleet.New(fleet.Deps{
		Clock: r.clk,
		Dial:  activator.Dial(r.dial),
		Links: links,
		Route: func(ctx context.Context, pods netip.Prefix, nodes map[netip.Prefix]netip.Addr) error {
			return podroutes.Sync(ctx, filepath.Base(agent.Namespace), pods, nodes)
		},
		Log:       r.shipper.add,
		NewSuffix: func() string { return strings.ToLower(rand.Text()[:6]) },
	})
	if _, err := serve(workload.ControlPort, links.handler(pods.Drain)); err != nil {
		return err
	}
	r.fleet = pods
	go pods.Run(ctx)
	go r.ship(ctx)
	return nil
}

// listenerOf also configures the app's activator. An app's port never changes.
func (r *role) listenerOf(id string, app workload.App) (l listener, err error) {
	l, exists := r.listeners[id]
	if !exists {
		l = listener{activator: activator.New(r.clk, r.fleet.Wake), consumers: map[string]context.CancelFunc{}}
	}
	l.activator.Configure(app)
	if !exists {
		if l.server, err = serve(app.Port, l.activator); err != nil {
			return l, err
		}
		r.listeners[id] = l
	}
	return l, nil
}

// serve listens only in the tenant's network.
func serve(port int, handler http.Handler) (*http.Server, error) {
	var socket net.Listener
	err := netns.Do(agent.Namespace, func() (err error) {
		socket, err = net.Listen("tcp4", ":"+strconv.Itoa(port))
		return err
	})
	if err != nil {
		return nil, err
	}
	server := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 30 * time.Second,
		IdleTimeout:       10 * time.Minute, // A load balancer must be the first to close an idle connection.
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          log.New(io.Discard, "", 0),
	}
	go func() { _ = server.Serve(socket) }() // It ends with Close.
	return server, nil
}

func (r *role) Observe(context.Context) agent.Observation {
	inForce := r.inForce.Load()
	seen := r.election.Observe(inForce != nil)
	if inForce == nil {
		return seen
	}
	r.isActive.Store(seen.IsLeader)
	r.fleet.SetActive(seen.IsLeader)
	report := r.fleet.Report()
	status := workload.Status{Apps: inForce.digests, Cluster: report.Cluster}
	if seen.IsLeader {
		status.Revisions, status.Stalled = report.Revisions, r.stalledFunctions()
	}
	seen.Status, _ = json.Marshal(status) // Its fields always encode.
	if report.Err != nil {
		message := "it cannot start or stop replicas: " + report.Err.Error()
		seen.Conditions = []protocol.Condition{{Type: "scaling_stalled", Reason: "cluster_failed", Message: message}}
	}
	return seen
}
