//go:build linux

package system

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/seed"
)

const stateDir = "/var/lib/hcp-agent"

// RunAgent runs the agent on this machine until ctx ends. It changes nothing before it has found a member's seed.
func RunAgent(ctx context.Context, roles map[string]agent.Role, clk clock.Clock, log *slog.Logger) error {
	data, err := loadSeed(ctx, clk, log)
	if err != nil {
		return err
	}
	nic := data.Management
	log.Info("read the seed", "group", data.Group, "member", data.Member, "endpoints", data.Endpoints,
		"mac", nic.Match.MACAddress, "dhcp", nic.DHCP4, "addresses", nic.Addresses)
	s, err := newSystem(ctx, nic, roles, clk, log)
	if err != nil {
		return err
	}
	return agent.Run(ctx, agent.Options{Seed: data.Seed, StateDir: stateDir, System: s, Roles: roles, Clock: clk, Log: log})
}

// loadSeed keeps a copy, so that later boots do not depend on the disc.
func loadSeed(ctx context.Context, clk clock.Clock, log *slog.Logger) (data seed.Data, err error) {
	path := filepath.Join(stateDir, "seed.json")
	stored, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(stored, &data)
		return data, err
	}
	if data, err = awaitSeed(ctx, clk, log); err != nil {
		return data, err
	}
	if stored, err = json.Marshal(data); err != nil {
		return data, err
	}
	return data, atomicfile.WriteFile(path, stored, atomicfile.OwnerOnly)
}

// awaitSeed waits because udev may not have found the disc yet.
func awaitSeed(ctx context.Context, clk clock.Clock, log *slog.Logger) (seed.Data, error) {
	ticks, stop := clk.NewTicker(time.Second)
	defer stop()
	for attempt := 0; ; attempt++ {
		data, err := seed.Read(ctx)
		if err == nil {
			return data, nil
		}
		if attempt%30 == 0 {
			log.Warn("waiting for the seed", "error", err)
		}
		select {
		case <-ctx.Done():
			return data, ctx.Err()
		case <-ticks:
		}
	}
}
