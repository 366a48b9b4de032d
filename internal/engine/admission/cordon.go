package admission

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// Cordon keeps new VMs off a host. The reason may be empty, and then an existing cordon stays as it is.
// The body of the response is the hcp.ClusterView.
func (s *Service) Cordon(ctx context.Context, a *Attempt, cluster hcp.ClusterID, host, reason string) (hcp.Answer, error) {
	return s.sendCordon(ctx, a, hcp.Command{Cluster: cluster, Enable: true, Cordon: &hcp.Cordon{Host: host, Reason: reason}})
}

// Uncordon lifts the cordon of a host, which may be unreachable or no longer part of the cluster.
func (s *Service) Uncordon(ctx context.Context, a *Attempt, cluster hcp.ClusterID, host string) (hcp.Answer, error) {
	return s.sendCordon(ctx, a, hcp.Command{Cluster: cluster, Cordon: &hcp.Cordon{Host: host}})
}

func (s *Service) sendCordon(ctx context.Context, a *Attempt, cmd hcp.Command) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, hcp.FormatHostMaintenance, "hosts cannot be cordoned"); err != nil {
		return hcp.Answer{}, err
	}
	defer s.Catalog.Infra.Forget()
	cmd.Verb = hcp.VerbClusterCordon
	return s.Send(ctx, a, cmd)
}

// requireFormat refuses a request until all nodes support the format. what says what is not possible until then.
func (s *Service) requireFormat(ctx context.Context, f hcp.Format, what string) error {
	return catalog.RequireFormat(ctx, s.Store, f, what)
}
