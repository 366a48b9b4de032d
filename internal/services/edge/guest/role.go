//go:build linux

// Package guest is the role of hcp-agent on the members of an HTTP load balancer. It configures HAProxy, the WAF and the
// cache, whose units are in ../image, and serves bucket origins itself. It needs hcpd for nothing but new documents, and
// its work must not grow with the traffic to targets. Start reading at role.Apply and role.Observe.
package guest

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/cache"
	"github.com/lotuscloud/hcp/internal/services/edge/haproxy"
	"github.com/lotuscloud/hcp/internal/services/edge/origin"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/pair"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type role struct {
	clk      clock.Clock
	log      *slog.Logger
	election *pair.Election
	buckets  *origin.Handler
	cache    *cache.Controller
	monitor  *monitor
	observer observer // only Observe uses it
	// inForce is what the current worker of HAProxy serves. It is nil until the first document does.
	inForce atomic.Pointer[served]

	// applying is held during Apply, and guards the fields below.
	applying      sync.Mutex
	servesBuckets bool
	mayHaveUnused bool
}

type served struct {
	balancer.Config
	digests balancer.Digests
}

// New returns the role, which does nothing until its first document.
func New(dial agent.Dial, clk clock.Clock, log *slog.Logger) agent.Role {
	return &role{
		clk:      clk,
		log:      log,
		election: pair.New(clk, log),
		buckets:  origin.New(clk, log),
		cache:    cache.New(clk, dial),
		monitor:  newMonitor(),
	}
}

func (*role) OpensConnections() {}

func (*role) HasNoVolume() {}

// Apply changes nothing until HAProxy has accepted the document, and readies the other engines before HAProxy uses them.
func (r *role) Apply(ctx context.Context, d protocol.Document) error {
	r.applying.Lock()
	defer r.applying.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()

	var c balancer.Config
	if err := json.Unmarshal(d.Config, &c); err != nil {
		return agent.Rejection(err.Error())
	}
	setup, err := haproxy.Render(c)
	if err != nil {
		return agent.Rejection(err.Error())
	}
	needsReload := !isInForce(ctx, setup)
	if needsReload {
		if err := propose(ctx, setup); err != nil {
			return err
		}
	}
	// A WAF or a cache that fails delays the report, but must not keep a change from HAProxy.
	late := r.startOptional(ctx, c)
	if _, isRejected := errors.AsType[agent.Rejection](late); isRejected {
		return late
	}
	if err := errors.Join(r.buckets.Configure(d.ObjectStore, c), r.serveBuckets()); err != nil {
		return err
	}
	if needsReload {
		if err := r.reload(ctx, c); err != nil {
			return err
		}
	}
	if err := r.awaitWorker(ctx, setup); err != nil {
		return err
	}
	r.inForce.Store(&served{c, c.Digests()})
	r.mayHaveUnused = true
	return errors.Join(late, r.election.Configure(d, c.Active), removeUnused(setup))
}

// serveBuckets starts a server for the life of the agent. Only HAProxy may connect to it.
func (r *role) serveBuckets() error {
	if r.servesBuckets {
		return nil
	}
	_ = os.Remove(haproxy.BucketSocket) // The last agent may have left it.
	listener, err := net.Listen("unix", haproxy.BucketSocket)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(haproxy.BucketSocket, 0o600), exec.Command("chown", "haproxy", haproxy.BucketSocket).Run()); err != nil {
		return errors.Join(err, listener.Close())
	}
	r.servesBuckets = true
	server := &http.Server{Handler: r.buckets, ReadHeaderTimeout: time.Minute}
	go func() { r.log.Error("bucket origins are no longer served", "error", server.Serve(listener)) }()
	return nil
}
