// Package server is the part of service VMs that runs in hcpd: the listener for their agents.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	l := &listener{Deps: d, hub: servicevms.NewHub(d.Store, d.Sealer, d.Clock)}
	follower := &servicevms.StoreFollower{Hub: l.hub, Providers: d.Providers}
	followStore := func(ctx context.Context) (more bool, _ error) {
		if isObserving, err := d.IsObserving(ctx); err != nil || isObserving {
			return false, err
		}
		return false, follower.Step(ctx)
	}
	return service.Instance{
		Shared: l.hub,
		Workers: []service.StartWorker{
			l.start, service.OnLeader(servicevms.ObserveEvery, "failed to pass on the address of the object storage", followStore),
		},
		Measure: l.hub.Measure,
		DevRecords: func(context.Context) ([]persistence.Record, error) {
			return []persistence.Record{servicevms.SimulateIn("local")}, nil
		},
	}, nil
}

type listener struct {
	service.Deps
	hub    *servicevms.Hub
	server *http.Server // nil until a service is enabled
}

func (l *listener) start(outbox.Node) (stop func()) {
	stopWorker := worker.Worker{Step: l.openIfEnabled, Every: 5 * time.Second, Failure: "failed to listen for agents"}.Start(l.Clock, l.Log)
	return func() {
		if stopWorker(); l.server != nil {
			_ = l.server.Close() // Agents repeat their requests.
		}
	}
}

func (l *listener) openIfEnabled(ctx context.Context) (more bool, _ error) {
	if l.server != nil {
		return false, nil
	}
	isEnabled, err := servicevms.IsEnabled(ctx, l.Store)
	if err != nil {
		return false, err
	}
	if isEnabled {
		err = l.open(ctx)
	}
	l.hub.NoteListener(err)
	return false, err
}

func (l *listener) open(ctx context.Context) error {
	address := servicevms.Listen().Of(l.Config)
	if address == "" && l.Config.Dev {
		return errors.New("agents.listen has no default with --dev")
	}
	identity, err := l.hub.Identity(ctx)
	if err != nil {
		return err
	}
	socket, err := tls.Listen("tcp", cmp.Or(address, servicevms.DefaultListen), protocol.ServerTLS(identity))
	if err != nil {
		return err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("POST "+protocol.SyncPath, l.sync)
	routes.HandleFunc("POST "+protocol.CallPath, l.call)
	l.server = &http.Server{
		Handler:        routes,
		ReadTimeout:    timeout,
		WriteTimeout:   timeout,
		MaxHeaderBytes: 4 << 10,
		ErrorLog:       slog.NewLogLogger(l.Log.Handler(), slog.LevelDebug),
	}
	l.Log.InfoContext(ctx, "listening for agents", "address", socket.Addr().String())
	go func() { _ = l.server.Serve(socket) }() // It ends with Close.
	return nil
}

const timeout = 30 * time.Second

func (l *listener) sync(w http.ResponseWriter, r *http.Request) {
	var in protocol.Sync
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, protocol.MaxSyncBytes)).Decode(&in); err != nil {
		http.Error(w, "the request is malformed or too large", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	switch document, err := l.hub.Sync(ctx, protocol.Fingerprint(r.TLS.PeerCertificates[0]), in); {
	case errors.Is(err, servicevms.ErrNoMember):
		http.Error(w, err.Error(), http.StatusForbidden)
	case err != nil:
		faultlog.Warn(l.Log, err, "failed to serve an agent", "resource", in.Group, "member", in.Member)
		http.Error(w, "the request could not be handled", http.StatusServiceUnavailable)
	case document == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(document) // The agent asks again.
	}
}
