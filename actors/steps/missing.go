package steps

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// missingMachine ends a refresh that found nothing under the VM's provider ID. It advises
// deleting the VM only if no machine carries its marker.
func missingMachine(ctx context.Context, in saga.Input) saga.Result {
	e := hcp.Errorf(hcp.CodeNotFound, "missing", "the VM no longer exists on the hypervisor")
	switch refs, err := in.Driver.Find(ctx, in.VM.ID); {
	case err != nil:
		e = e.WithHint("ask the operator what happened to it").WithCause(err)
	case len(refs) == 0:
		e = e.WithHint("delete the VM, or ask the operator what happened to it")
	case len(refs) == 1:
		e = hcp.Errorf(e.Code, e.Reason, "the hypervisor has the VM under a different ID").
			WithHint("ask the operator to rebind the VM").
			WithCause(fmt.Errorf("provider ID %s has the VM's marker; run hcpctl cluster adopt %s %[1]s --rebind --project %[3]s --name %q --zone %s",
				refs[0].ID, in.VM.Cluster, in.VM.Project, in.VM.Name, in.VM.Zone))
	default:
		e = e.WithHint("the hypervisor has copies of it; ask the operator to rebind the VM to one of them").
			WithCause(fmt.Errorf("%d provider IDs have the VM's marker; hcpctl cluster orphans %s lists them", len(refs), in.VM.Cluster))
	}
	return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: e}
}
