package admission

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// retryLaterHint replaces the usual hint of an outage, which promises that a job retries by itself.
const retryLaterHint = "nothing was changed; try again later"

// readVM asks the owner of a VM's cluster to read the VM from the hypervisor.
func readVM[T any](ctx context.Context, s *Service, a *Attempt, verb hcp.Verb, k hcp.Known) (result T, err error) {
	switch vm := k.VM; {
	case vm.Ref == nil, vm.Lifecycle == hcp.LifecycleCreating && (vm.CreateIntent || vm.Adopting()):
		return result, hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the VM has not been created on the hypervisor").
			WithHint("run hcpctl vm explain to see its state")
	case !k.Reachable():
		return result, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the VM's hypervisor is unreachable").WithHint(retryLaterHint)
	}
	ref := hcp.ProviderRef{ID: k.VM.Ref.ID, Host: k.CurrentHost()}
	answer, err := s.Send(ctx, &Attempt{Request: resource.Request{Call: a.Call}}, hcp.Command{Verb: verb, Cluster: k.VM.Cluster, VM: k.VM.ID, Machine: &ref})
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return result, hcp.Errorf(hcp.CodeConflict, "missing", "the VM no longer exists on the hypervisor").WithHint("refresh the VM").WithCause(err)
	case hcp.IsCode(err, hcp.CodeProviderUnavailable):
		return result, hcp.AsError(err).WithHint(retryLaterHint)
	case err != nil:
		return result, err
	}
	err = json.Unmarshal(answer.Body, &result)
	return result, err
}

// BootLog returns the end of a VM's boot log as the guest wrote it.
func (s *Service) BootLog(ctx context.Context, a *Attempt, k hcp.Known) ([]byte, error) {
	return readVM[[]byte](ctx, s, a, hcp.VerbClusterReadBootLog, k)
}
