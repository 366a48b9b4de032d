//go:build linux

// Command hcp-agent runs in the VMs of managed services, and takes all settings from the VM's seed.
// It only lists the roles. Start reading at system.RunAgent.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/lotuscloud/hcp/internal/clock"
	containers "github.com/lotuscloud/hcp/internal/services/containers/gateway"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/databases/guest"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
	mongod "github.com/lotuscloud/hcp/internal/services/databases/mongodb/guest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
	vitess "github.com/lotuscloud/hcp/internal/services/databases/mysql/guest"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	edge "github.com/lotuscloud/hcp/internal/services/edge/guest"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/controlplane"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/system"
	shares "github.com/lotuscloud/hcp/internal/services/shares/guest"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
	gateway "github.com/lotuscloud/hcp/internal/services/vpn/guest"
	"github.com/lotuscloud/hcp/internal/services/vpn/tunnel"
)

func main() {
	if len(os.Args) > 1 {
		fmt.Fprintln(os.Stderr, "hcp-agent takes no arguments. It runs in the images that make service-image builds.")
		os.Exit(2)
	}
	clk, log := clock.Real(), slog.New(slog.NewTextHandler(os.Stdout, nil))
	roles := map[string]agent.Role{
		postgres.Service: guest.New(system.Dial, clk, log),
		mongodb.Service:  mongod.New(system.Dial, clk, log),
		mysql.Service:    vitess.New(system.Dial, clk, log),
		balancer.Service: edge.New(system.Dial, clk, log),
		k8s.Service:      controlplane.New(system.Dial, clk, log),
		tunnel.Service:   gateway.New(clk, log),
		nfs.Service:      shares.New(clk, log),
		workload.Service: containers.New(system.Dial, clk, log),
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	err := system.RunAgent(ctx, roles, clk, log)
	stop()
	if err != nil && !errors.Is(err, context.Canceled) {
		log.Error("the agent cannot run", "error", err)
		os.Exit(1)
	}
}
