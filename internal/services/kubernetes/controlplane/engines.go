package controlplane

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// engine is the name of a program and of its user.
type engine string

const (
	etcd              engine = "etcd"
	apiServer         engine = "kube-apiserver"
	controllerManager engine = "kube-controller-manager"
	scheduler         engine = "kube-scheduler"
)

func (e engine) unit() string { return "hcp-control-" + string(e) + ".service" }

// crashMark is a file that systemd touches.
func (e engine) crashMark() string { return configDir + "/" + e.unit() + ".crashed" }

// checkStable keeps an engine from passing for healthy between two crashes.
func (e engine) checkStable(now time.Time) error {
	if mark, err := os.Stat(e.crashMark()); err == nil && now.Sub(mark.ModTime()).Abs() < 20*time.Second {
		return errors.New("it has just crashed")
	}
	return nil
}

// converge alone starts and stops the engines, and moves their data.
func (r *role) converge(ctx context.Context, s *spec) error {
	if err := r.commitRestore(ctx, s); err != nil {
		return err
	}
	err := r.startEngines(ctx, s)
	return cmp.Or(r.followRestore(ctx, s, err == nil), err)
}

// startEngines waits for each engine before it starts its clients, which would back off for longer.
func (r *role) startEngines(ctx context.Context, s *spec) error {
	if err := r.startEtcd(ctx, s); err != nil {
		return err
	}
	if !r.await(ctx, s.checkQuorum) {
		return errWaiting
	}
	if err := s.shareHistory(ctx); err != nil {
		return err
	}
	if err := r.switchSettings(ctx, s); err != nil {
		return err
	}
	if err := r.start(ctx, apiServer); err != nil {
		return err
	}
	if !r.await(ctx, s.checkAPI) {
		return errWaiting
	}
	return r.start(ctx, controllerManager, scheduler)
}

// switchSettings stops the engines first, so that those that run always have the same version.
func (r *role) switchSettings(ctx context.Context, s *spec) error {
	const file = "kubernetes.env"
	settings := environment(map[string]any{
		"BIN":          k8s.BinDir(s.version),
		"API_GATES":    apiGates(s.version),
		"ENDPOINT":     s.endpoint,
		"POD_CIDR":     s.pods,
		"SERVICE_CIDR": s.services,
		"HAS_PEERS":    len(s.Peers) > 1,
	})
	if old := readConfig(file); old != "" && old != settings {
		if err := r.stop(ctx, scheduler, controllerManager, apiServer); err != nil {
			return err
		}
	}
	return writeConfig(file, settings)
}

// apiGates turns off what needs to ask etcd for the progress of a watch, which the API server does only from etcd 3.4.31.
// Consistent lists fall back to etcd by themselves, but the counts of objects would time out.
func apiGates(version string) string {
	if version == "1.33" { // It refuses a gate that it does not know.
		return "WatchList=false"
	}
	return "WatchList=false,SizeBasedListCostEstimate=false"
}

// start leaves it to systemd to keep the engines running.
func (r *role) start(ctx context.Context, engines ...engine) error {
	for _, e := range engines {
		if r.started[e] {
			continue
		}
		if err := run(ctx, "systemctl", "start", e.unit()); err != nil {
			return err
		}
		r.started[e] = true
	}
	return nil
}

func (r *role) stop(ctx context.Context, engines ...engine) error {
	for _, e := range engines {
		delete(r.started, e)
		if err := cmp.Or(run(ctx, "systemctl", "stop", e.unit()), os.RemoveAll(e.crashMark())); err != nil {
			return err
		}
	}
	return nil
}
