//go:build linux

// Command holder is an agent whose role has no engine. It holds the virtual IPs that its configuration lists.
package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"sync/atomic"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/system"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type holder struct{ names atomic.Value }

func (h *holder) Apply(_ context.Context, d protocol.Document) error {
	var names []string
	err := json.Unmarshal(d.Config, &names)
	h.names.Store(names)
	return err
}

func (h *holder) Observe(context.Context) agent.Observation {
	names, _ := h.names.Load().([]string)
	return agent.Observation{VirtualIPs: names}
}

func main() {
	log.Fatal(system.RunAgent(context.Background(), map[string]agent.Role{"holder": &holder{}}, clock.Real(), slog.Default()))
}
