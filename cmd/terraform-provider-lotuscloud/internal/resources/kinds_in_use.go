package resources

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Terraform destroys a resource before it updates the VMs that use it, but after it has destroyed its other dependents.
// HCP then refuses the delete, which leaves a security group without its rules. create_before_destroy reverses that
// order, but the plugin protocol does not tell a provider whether it is set.

// maxNamedVMs is how many VMs a warning names.
const maxNamedVMs = 5

// rehearseDelete returns the VMs that prevent a delete, and the warnings for its plan. The check is best-effort, because a
// role need not allow it.
func (k registeredKind) rehearseDelete(ctx context.Context, s *session.Session, have object.Values,
) (vms []v1.GraphNode, warnings []string) {
	warnings = k.lossWarnings(have)
	if k.OpsScope {
		return nil, warnings
	}
	keep := func(text string) {
		if !k.KeepsDeleted { // lossWarnings has said the same.
			warnings = append(warnings, text)
		}
	}
	switch _, err := k.client(s, have).Delete(client.OnWarning(ctx, keep), have.String("id"), client.DryRun()); {
	case hasReason(err, "in_use"):
		vms = k.vmsUsing(ctx, s, have)
	case err != nil && strings.HasSuffix(hcp.AsError(err).Reason, "_not_empty"): // Another provider's resources may be its contents.
		warnings = append(warnings, fmt.Sprintf("The %s is not empty. Unless this plan also empties it, its delete will fail, while "+
			"the plan's other resources are destroyed.", k.Noun))
	}
	return vms, append(warnings, k.inUseWarnings(vms)...)
}

func (k registeredKind) vmsUsing(ctx context.Context, s *session.Session, have object.Values) (vms []v1.GraphNode) {
	query := client.GraphQuery{From: have.String("id"), Depth: 1, Direction: "in", Kinds: []string{refVM}}
	graph, _ := s.Project(have.String("project")).Graph(ctx, query)
	for _, node := range graph.Nodes {
		if node.Kind == refVM {
			vms = append(vms, node)
		}
	}
	return vms
}

// reviewDelete also warns, because a VM that no plan of this provider sees may belong to another configuration.
func (k registeredKind) reviewDelete(ctx context.Context, s *session.Session, have object.Values) ([]string, error) {
	vms, warnings := k.rehearseDelete(ctx, s, have)
	if !s.FailsOnUse {
		return warnings, nil
	}
	return warnings, block(s, vms, func(vm string) error {
		return fmt.Errorf("this plan destroys the %s %s, which cannot be deleted while the VM %s uses it; first detach it from the "+
			`VM in an apply of its own, or set in_use_check = "warn" in the provider block if it has create_before_destroy`,
			k.Noun, have.String("name"), vm)
	})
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

// planReplacement only warns of a replacement with another name, because that succeeds with create_before_destroy.
func (k registeredKind) planReplacement(ctx context.Context, s *session.Session, p *object.Plan) error {
	if len(p.Replace) == 0 {
		return nil
	}
	vms, warnings := k.rehearseDelete(ctx, s, p.Old)
	p.Warnings = append(p.Warnings, warnings...)
	if p.Has("name") {
		return nil
	}
	return block(s, vms, func(vm string) error {
		return fmt.Errorf("this plan replaces the %s %s, which cannot be deleted while the VM %s uses it; add the new one as another "+
			"resource, apply the move of the VM, and then remove the old one, or replace the VM too with tofu taint",
			k.Noun, p.Old.String("name"), vm)
	})
}

// block fails the plan of a delete if the same plan keeps a VM that is in its way. Terraform plans the two in any order
// once the VM no longer refers to the resource. So block and checkNotBlocking both store before they load, and at least
// one sees the other.
func block(s *session.Session, vms []v1.GraphNode, refusal func(vm string) error) error {
	for _, vm := range vms {
		err := refusal(vm.Name)
		s.Blocking.Store(vm.ID, err)
		if _, isKept := s.Kept.Load(vm.ID); isKept {
			return err
		}
	}
	return nil
}

// checkNotBlocking fails the plan of a VM that is kept while the same plan deletes a resource that it uses.
func checkNotBlocking(s *session.Session, p *object.Plan) error {
	s.Kept.Store(p.Old["id"], true)
	refusal, _ := s.Blocking.Load(p.Old["id"])
	err, _ := refusal.(error)
	return err
}
