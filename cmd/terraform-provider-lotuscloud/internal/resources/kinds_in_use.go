package resources

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

// Terraform destroys a resource before it updates the VMs that use it, but after it has destroyed its other dependents.
// HCP then refuses the delete, which leaves a security group without its rules.

// maxNamedVMs is how many VMs a warning names.
const maxNamedVMs = 5

// vmsUsing returns the VMs that prevent a delete. The check is best-effort, because a role need not allow it.
func (k registeredKind) vmsUsing(ctx context.Context, s *session.Session, have object.Values) (vms []v1.GraphNode) {
	if k.OpsScope {
		return nil
	}
	if _, err := k.client(s, have).Delete(ctx, have.String("id"), client.DryRun()); !hasReason(err, "in_use") {
		return nil
	}
	query := client.GraphQuery{From: have.String("id"), Depth: 1, Direction: "in", Kinds: []string{refVM}}
	graph, _ := s.Project(have.String("project")).Graph(ctx, query)
	for _, node := range graph.Nodes {
		if node.Kind == refVM {
			vms = append(vms, node)
		}
	}
	return vms
}

// warnOfDelete cannot refuse the plan, because Terraform does not tell whether it also destroys the VMs.
func (k registeredKind) warnOfDelete(ctx context.Context, s *session.Session, have object.Values) []string {
	return k.inUseWarnings(k.vmsUsing(ctx, s, have))
}

func (k registeredKind) inUseWarnings(vms []v1.GraphNode) []string {
	var names []string
	for _, vm := range vms {
		names = append(names, vm.Name)
	}
	if len(names) == 0 {
		return nil
	}
	if len(names) > maxNamedVMs {
		names = append(names[:maxNamedVMs], "and more")
	}
	return []string{fmt.Sprintf("The %s is in use by the VMs %s. Unless this plan also destroys them, its delete will fail after the "+
		"resources that depend on it have been destroyed. In that case, first detach it from the VMs in an apply of its own.",
		k.Noun, strings.Join(names, ", "))}
}

// planReplacement tells the plans of the VMs, which come later, that they are in the way. A replacement with another
// name gets only the warning, because it succeeds with create_before_destroy.
func (k registeredKind) planReplacement(ctx context.Context, s *session.Session, p *object.Plan) {
	vms := k.vmsUsing(ctx, s, p.Old)
	p.Warnings = append(p.Warnings, k.inUseWarnings(vms)...)
	if !p.Has("name") {
		for _, vm := range vms {
			s.Blocking.Store(vm.ID, k.Noun+" "+p.Old.String("name"))
		}
	}
}

// checkNotBlocking fails the plan of a VM that is kept while the same plan replaces a resource that it uses.
func checkNotBlocking(s *session.Session, p *object.Plan) error {
	resource, isBlocking := s.Blocking.Load(p.Old["id"])
	if !isBlocking {
		return nil
	}
	return fmt.Errorf("this plan replaces the %s, which cannot be deleted while the VM uses it; add the new one as another "+
		"resource, apply the move of the VM, and then remove the old one, or replace the VM too with tofu taint", resource)
}
