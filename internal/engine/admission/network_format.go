package admission

import "context"

// RequireNetworkFormat refuses to set up tenant networking before all nodes support it.
func (s *Service) RequireNetworkFormat(ctx context.Context) error {
	return s.requireFormat(ctx, "kind-vpc", "tenant networking cannot be set up")
}
