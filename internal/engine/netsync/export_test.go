package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// NewStepper returns the step of a follower, so that a test decides when it runs.
func (s *Syncer) NewStepper(node outbox.Node, c Config, service backend.Service) func(context.Context) (more bool, err error) {
	i := slices.IndexFunc(s.Models, func(m Model) bool { return m.Service == service })
	return s.newFollower(node, c, s.Models[i]).step
}
