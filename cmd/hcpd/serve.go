package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/actors/node"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/audit"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv"
	"github.com/lotuscloud/hcp/drivers/libvirt"
	"github.com/lotuscloud/hcp/drivers/proxmox"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/vsphere"
	files "github.com/lotuscloud/hcp/images"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/events/eventbus"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/transport"
)

// plane is one running node, in the order in which it was built.
type plane struct {
	cfg       config.Config
	log       *slog.Logger
	clock     clock.Clock
	steady    *clock.Steady // the same, with a shared store
	ids       ident.Source
	store     persistence.Store
	sealer    persistence.Sealer
	envelope  *secrets.Envelope // is the sealer
	peers     *peers            // nil: one node alone
	bus       *transport.Conn
	eventBus  *eventbus.Monitor // nil with events.disabled
	wakes     *transport.Wakes
	members   membership
	formats   *cluster.FormatSwitch
	node      *node.Node
	router    *cluster.Router
	issuer    *auth.Issuer
	observer  *observability.Observer
	tracer    *observability.Tracer // nil: nothing is traced
	cert      *certificate          // nil: plain HTTP
	kinds     kind.Registry
	servers   []service.Service
	admission *admission.Service
	backends  *backend.Registry
	syncer    *netsync.Syncer
	services  *service.Set
	vmMetrics *vmmetrics.Reader
	api       *api.Server
	keeper    *audit.Keeper
	mover     *secrets.Mover
	consumers *eventconsumer.Syncer
	// keptImages are the image files of this node.
	keptImages *files.Keeper
	selfBackup *selfbackup.Keeper
	recovery   *recovery.Log

	apiURL, adminURL string
	simURL           string         // of --dev
	workers          []func()       // stop what startWorkers started
	closers          []func() error // what first run started
}

// membership is a node's place among the nodes, or alone.
type membership interface {
	cluster.Membership
	Leave(ctx context.Context) error
	// Ready is nil while a load balancer should send callers here.
	Ready() error
}

// stopWithin is how long a graceful stop may take.
const stopWithin = 15 * time.Second

// serve runs the node until ctx ends.
func serve(ctx context.Context, cfg config.Config, registered kind.Registry, stdout, stderr io.Writer) error {
	return (&plane{kinds: registered, servers: serviceServers()}).serve(ctx, cfg, stdout, stderr)
}

// serve builds the rest of a plane that has its kinds and servers, and runs it.
func (p *plane) serve(ctx context.Context, cfg config.Config, stdout, stderr io.Writer) (err error) {
	p.cfg, p.log, p.clock, p.ids = cfg, logger(cfg, stderr), clock.Real(), ident.Random()
	if cfg.IsShared() {
		p.steady = clock.NewSteady(p.clock)
		p.clock = p.steady
	} else { // A single node has no other clock to ask.
		p.clock = clock.NewTracker(p.clock, func(by time.Duration) {
			p.log.Warn("the system clock stepped; deadlines keep their remaining time", "by", by.Round(time.Second).String())
		})
	}
	captureLibraryLogs(stderr, p.log)
	if err := p.openObserver(ctx); err != nil {
		return err
	}
	watchOutput(stderr, p.log, p.tracer.Reopen)
	var undo []func()
	defer func() {
		for i := len(undo) - 1; i >= 0; i-- {
			undo[i]()
		}
	}()
	// The listeners come first: a taken port is said before anything is touched.
	ln, err := listen(cfg.Listen, "listen")
	if err != nil {
		return err
	}
	undo = append(undo, func() { _ = ln.Close() })
	adminLn, err := listen(cfg.AdminListen, "admin-listen")
	if err != nil {
		return err
	}
	undo = append(undo, func() { _ = adminLn.Close() })
	var metricsLn net.Listener
	if cfg.MetricsListen != "" {
		if metricsLn, err = listen(cfg.MetricsListen, "metrics-listen"); err != nil {
			return err
		}
		undo = append(undo, func() { _ = metricsLn.Close() })
	}
	scheme := "http"
	p.adminURL = "http://" + adminLn.Addr().String()
	if cfg.TLSCert != "" {
		if p.cert, err = openCertificate(cfg.TLSCert, cfg.TLSKey, p.clock, p.log); err != nil {
			return err
		}
		if p.cert.clientCAs, err = readClientCAs(cfg.TLSClientCA); err != nil {
			return err
		}
		ln, scheme = tls.NewListener(ln, p.cert.config()), "https"
	}
	p.apiURL = scheme + "://" + reachable(ln.Addr().String())
	facades, err := p.listenForFacades()
	if err != nil {
		return err
	}
	undo = append(undo, facades.close)

	if err := p.openStore(ctx); err != nil {
		return err
	}
	undo = append(undo, func() { _ = p.store.Close() })
	if err := p.importRecoveryLog(ctx); err != nil {
		return err
	}
	stopRevocations, err := p.startRevocations(ctx)
	if err != nil {
		return err
	}
	undo = append(undo, stopRevocations, p.startRecoveryLog(ctx))
	if err := p.defaultSelfService(ctx); err != nil {
		return err
	}
	if err := p.admitFormats(ctx); err != nil {
		return err
	}
	p.followKeyRotation(ctx)
	if err := service.CheckSettings(p.servers, cfg); err != nil {
		return err
	}
	if err := p.openBus(ctx); err != nil {
		return err
	}
	undo = append(undo, p.bus.Close)
	if p.wakes, err = transport.NewWakes(p.bus); err != nil {
		return err
	}
	join, err := p.enroll(ctx)
	if err != nil {
		return err
	}
	if err := p.openImages(); err != nil {
		return err
	}
	if p.simURL = cfg.Sim; cfg.Dev && p.simURL == "" { // before the node, which looks at it at once
		stopSim, err := p.startSim(ctx)
		if err != nil {
			return err
		}
		undo = append(undo, stopSim)
	}
	stopVMMetrics, err := p.openVMMetrics()
	if err != nil {
		return err
	}
	undo = append(undo, stopVMMetrics)
	closeServices, err := p.openServices()
	if err != nil {
		return err
	}
	undo = append(undo, closeServices)
	if err := p.startNode(); err != nil {
		return err
	}
	if err := join(ctx); err != nil {
		return err
	}
	undo = append(undo, p.formats.Start(ctx, p.members.Self))
	if err := p.startMover(ctx); err != nil {
		return err
	}
	undo = append(undo, p.stopWorkers)
	if err := p.startWorkers(ctx); err != nil {
		return err
	}
	if err := p.startAPI(ctx); err != nil {
		return err
	}
	p.workers = append(p.workers, p.startHealthSurvey())
	if err := p.startKeeper(ctx); err != nil {
		return err
	}
	p.keptImages.Start()
	admin := newAdmin(p)
	p.observer.Watch(p.sources(admin, stderr))
	go admin.serve(adminLn)
	if metricsLn != nil {
		go admin.serveMetrics(metricsLn)
	}
	undo = append(undo, admin.close)
	served := make(chan error, 1+len(facades))
	go func() { served <- p.api.Listen(ln) }()
	p.serveFacades(facades, served)

	if err := p.firstRun(ctx, stdout, stderr, admin); err != nil {
		return errors.Join(err, p.stop(admin))
	}
	p.log.Info("hcpd started", "url", p.apiURL, "admin", p.adminURL, "data", cfg.Data, "version", programVersion())
	p.notify("READY=1")
	go p.watchdog(ctx)
	select {
	case <-ctx.Done():
		p.log.Info("hcpd is shutting down")
	case err = <-served:
		err = fmt.Errorf("the API server stopped: %w", err)
	}
	return errors.Join(err, p.stop(admin))
}

// stop takes the node out of service: callers are sent elsewhere, what is under
// way ends and is stored, the clusters go to the others at once, and the calls
// that are being answered are brought there.
func (p *plane) stop(admin *admin) error {
	p.notify("STOPPING=1")
	admin.setReady(false)
	ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	p.api.Drain()
	p.keptImages.Stop()
	p.stopWorkers()
	err := errors.Join(p.node.Stop(ctx), p.members.Leave(ctx))
	if p.cfg.Store != "" { // else there is no other node to send them to
		p.api.Linger(ctx)
	}
	err = errors.Join(err, p.api.Shutdown(ctx))
	p.mover.Stop()
	p.keeper.Stop() // last: it seals what the others have written
	if p.peers != nil {
		err = errors.Join(err, p.peers.close())
	}
	p.closeTracer(ctx)
	for _, end := range p.closers {
		err = errors.Join(err, end())
	}
	return err
}

func listen(address, setting string) (net.Listener, error) {
	ln, err := net.Listen("tcp", address)
	switch {
	case err == nil:
		return ln, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, hcp.Errorf(hcp.CodeUnavailable, "port_taken", "%s address %s is already in use", setting, address).
			WithHint(fmt.Sprintf("stop the process that uses it, or choose another address with --%s (port 0 picks a free port)", setting))
	case errors.Is(err, syscall.EACCES):
		return nil, hcp.Errorf(hcp.CodeUnavailable, "port_forbidden", "permission denied to listen on %s", address).
			WithHint("use a port above 1023, or grant CAP_NET_BIND_SERVICE")
	}
	return nil, hcp.Errorf(hcp.CodeUnavailable, "cannot_listen", "hcpd cannot listen on %s", address).WithCause(err)
}

// reachable is what a client can call, where hcpd listens at every address of the machine.
func reachable(address string) string {
	host, port, _ := net.SplitHostPort(address)
	if ip := net.ParseIP(host); ip == nil || !ip.IsUnspecified() {
		return address
	}
	name, err := os.Hostname()
	if err != nil {
		return address
	}
	return net.JoinHostPort(name, port)
}

func (p *plane) startNode() (err error) {
	jobs := vm.DefaultPolicy()
	jobs.StepTimeout, jobs.JobTimeout = p.cfg.JobStepTimeout, p.cfg.JobTimeout
	jobs.UndoTimeout, jobs.UndoTries, jobs.Queue = p.cfg.UndoTimeout, p.cfg.UndoTries, p.cfg.JobQueue
	clusters := provider.DefaultPolicy()
	clusters.CallTimeout, clusters.ProbeInterval = p.cfg.CallTimeout, p.cfg.ProbeInterval
	clusters.InventoryInterval, clusters.Concurrency = p.cfg.InventoryInterval, p.cfg.Concurrency
	if t := p.cfg.Takeover; !t.Disabled {
		clusters.TakeoverDelay, clusters.TakeoverHoldDown = t.Delay, t.HoldDown
	}
	clusters.ReservedSlots = p.cfg.Fairness.ReservedSlots
	started := make(chan struct{}) // A parent job that the node resumes may submit a child before Start returns.
	defer close(started)
	p.router = cluster.NewRouter(cluster.RouterDeps{Bus: p.bus, Members: p.members, Clock: p.clock, Jitter: jitter, Log: p.log,
		Local: func(payload []byte, reply func([]byte)) { <-started; p.node.Take(payload, reply) }})
	p.admission, err = admission.New(admission.Deps{Store: p.store, Kinds: p.kinds, Commander: p.router, Sealer: p.sealer, Clock: p.clock, IDs: p.ids, Log: p.log,
		Checks: p.services.Checks, Guards: p.services.Guards, CreateGuards: p.services.CreateGuards})
	if err != nil {
		return err
	}
	p.node, err = node.Start(node.Deps{
		Store: p.store, Sealer: p.sealer, Bus: p.bus, Wakes: p.wakes, Members: p.members,
		Openers: drivers.Openers{"sim": sim.Open, "libvirt": libvirt.Open, "proxmox": proxmox.Open, "vsphere": vsphere.Open, "hyperv": hyperv.Open},
		Clock:   p.clock, IDs: p.ids, Jitter: jitter, Log: p.log, Observer: p.observer,
		Jobs: jobs, Cluster: clusters, Idle: p.cfg.ActorIdle, Scan: p.cfg.ActorScan, Keep: p.cfg.HistoryKeep, ReportImageLoss: p.keptImages.ReportLoss,
		Copier: diskcopy.New(p.cfg.MovesDir()), MaxMoves: p.cfg.Moves.MaxConcurrent, Images: p.keptImages,
		Installation: p.formats.Installation, Kinds: p.kinds, Children: p.admission, Syncer: p.syncer, Metrics: p.vmMetrics.Local,
		Services: p.services.Shared, Backups: kind.Instance[*backuptarget.Vault](p.services.Shared),
		OldestUnread: p.services.OldestUnread, ApplyFirewall: p.services.ApplyFirewall, MaxIdle: p.cfg.MaxIdleActors,
		Keyring: p.services.Keyring, HoldOrphans: networking.Orphans{Store: p.store}.HoldMachines,
	})
	return err
}

func (p *plane) startAPI(ctx context.Context) (err error) {
	if p.issuer, err = auth.NewIssuer(ctx, p.store, p.sealer, p.clock.Now, auth.Config{Leeway: p.cfg.Access.Leeway}); err != nil {
		return err
	}
	providers, err := p.providers()
	if err != nil {
		return err
	}
	access := p.cfg.Access
	p.api, err = api.New(ctx, api.Deps{
		Store: p.store, Commander: p.router, Wakes: p.wakes, Images: p.images(), Consoles: consoles{p}, Nodes: owners{p.members}, Engine: p.engine(), Keep: api.Keep{History: p.cfg.HistoryKeep, Audit: p.cfg.AuditKeep}, Issuer: p.issuer, Sealer: p.sealer, Keyring: p.envelope,
		Clock: p.clock, IDs: p.ids, Log: p.log, Version: programVersion(), Kinds: p.kinds, Admission: p.admission,
		VMMetrics: p.vmMetrics, Services: append([]any{p.syncer, p.selfBackup}, p.services.Shared...),
		EventConsumers: p.eventConsumers(), SubscriberURL: p.subscriberURL(),
		Metrics: func(o api.Observation) { p.observer.Answered(observability.Request(o)) },
		Limits: api.Limits{Rate: p.cfg.APIRate, Burst: p.cfg.APIBurst, Body: p.cfg.APIBodyLimit, ProjectRate: access.ProjectRate, ProjectBurst: access.ProjectBurst,
			StrangerRate: access.AnonymousRate, StrangerBurst: access.AnonymousBurst, Streams: p.cfg.APIStreams, Console: p.cfg.ConsoleLimit,
			ProviderCall: p.cfg.CallTimeout, Fairness: apiFairness(p.cfg.Fairness), CustomEvents: p.cfg.Events.CustomPerHour},
		EventBusAttention: p.eventBusAttention,
		AuditReads:        p.cfg.AuditReads,
		LocalUsers:        []string{adminSubject, devSubject, otherSubject}, // The tokens of --dev also work without it.
		Providers:         providers, Edge: api.Edge{Proxies: access.Proxies(), Header: access.ProxyHeader, Origins: access.WebOrigins(), PublicURL: p.cfg.PublicURL},
	})
	return err
}

// jitter takes up to half of a pause away.
func jitter(d time.Duration) time.Duration {
	if d <= 0 {
		return d
	}
	return d/2 + rand.N(d/2+1)
}
