// Package node runs a Kubernetes node: it starts the units of the image, keeps the pod network, and mounts volumes. It talks
// only to the API server, with the kubelet's certificate, and pods do not notice when it restarts. It is a module of its own
// to keep gRPC out of HCP's. Start reading at Run.
package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// The files in the image have these too.
const (
	runDir, libDir = "/run/hcp-node/", "/usr/lib/hcp-node/"
	nicName        = "eth0"
	dnsAddress     = "169.254.20.10"
	pauseRegistry  = "127.0.0.1:10270"
)

const retryInterval = 250 * time.Millisecond

type node struct {
	settings
	address netip.Prefix

	clock       clock.Clock
	log         *slog.Logger
	lastWarning string
	warnedAt    time.Duration
	volumes     *plugin
}

// Run returns nil if the VM is not a node. Otherwise it works until a part fails, and the caller must then exit.
func Run(ctx context.Context, clk clock.Clock, log *slog.Logger) error {
	n := &node{clock: clk, log: log}
	files, err := n.loadSeed(ctx)
	if err != nil {
		return err
	}
	n.settings, err = parseSeed(files)
	if errors.Is(err, errNotANode) {
		return nil
	} else if err != nil {
		return err
	}
	log.Info("read the seed", "node", n.Name, "version", n.Version, "endpoint", n.Endpoint)
	if err := n.boot(ctx); err != nil {
		return err
	}
	n.volumes = &plugin{node: n.Name}
	failed := make(chan error, 3)
	go func() { failed <- servePauseImage() }()
	go func() { failed <- n.volumes.serve(pluginSocket, func() { n.pause(ctx, time.Second, nil) }) }()
	go func() { failed <- n.keepNetwork(ctx) }()
	return <-failed
}

// servePauseImage is a registry on loopback. This containerd cannot pin an image, so the kubelet would collect an imported one.
func servePauseImage() error {
	files := http.FileServer(http.Dir(libDir + "registry"))
	server := http.Server{Addr: pauseRegistry, ReadHeaderTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json") // Clients ignore the type of a blob.
		files.ServeHTTP(w, r)
	})
	return server.ListenAndServe()
}

// await repeats try until it succeeds or ctx ends.
func (n *node) await(ctx context.Context, what string, try func() error) error {
	for ctx.Err() == nil {
		err := try()
		if err == nil {
			break
		}
		n.warn("waiting for "+what, err)
		n.pause(ctx, retryInterval, nil)
	}
	return ctx.Err()
}

func (n *node) pause(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	ticks, stop := n.clock.NewTicker(d)
	defer stop()
	select {
	case <-ctx.Done():
	case <-ticks:
	case <-wake:
	}
}

// warn repeats a lasting error every 30 seconds, for whoever opens the serial console.
func (n *node) warn(message string, err error) {
	if now := n.clock.Mono(); message != n.lastWarning || now-n.warnedAt > 30*time.Second {
		n.lastWarning, n.warnedAt = message, now
		n.log.Warn(message, "error", err)
	}
}

func writeFile(path, content string, mode os.FileMode) error {
	if old, _ := os.ReadFile(path); string(old) == content { // systemd-networkd would configure the NIC again.
		return os.Chmod(path, mode)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := atomicfile.WriteFile(path, []byte(content), atomicfile.OwnerOnly); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}

func run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(output))
	}
	return nil
}
