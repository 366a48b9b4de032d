package resources

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// subnetsOf returns the attribute subnet_ids.
func subnetsOf(vm hcp.VMView) map[string]any {
	ids := map[string]any{}
	for _, n := range vm.NICs {
		if n.Subnet != "" {
			ids[n.Network] = n.Subnet
		}
	}
	return ids
}

// onSubnets returns NICs as a VM with these subnet_ids reports them: by name, and never without an address.
func onSubnets(nics []nic, subnetIDs any) []nic {
	nics = slices.Clone(nics)
	subnets, _ := subnetIDs.(map[string]any)
	for i, n := range nics {
		lrn, _ := hcp.ParseLRN(n.Network)
		for name, id := range subnets {
			if n.Network == name || n.Network == id || lrn.ID == id {
				nics[i] = nic{name, cmp.Or(n.Address, hcp.AutoAddress)}
			}
		}
	}
	return nics
}

// followRenames is onSubnets for NICs that may have the new name of a subnet, which the VM does not know.
func followRenames(ctx context.Context, p *client.Project, vm hcp.VMView, nics []nic) ([]nic, error) {
	subnets := subnetsOf(vm)
	nics = onSubnets(nics, subnets)
	for i, n := range nics {
		if len(subnets) == 0 || n.Network == "" || subnets[n.Network] != nil {
			continue
		}
		if subnet, _, err := p.Subnets().Get(ctx, n.Network); err == nil {
			nics[i].Network = subnet.ID
		} else if !session.IsNotFound(err) {
			return nil, err
		}
	}
	return onSubnets(nics, subnets), nil
}

func sameSecurityGroups(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
	vm, err := s.Project(have.String("project")).GetVM(ctx, have.String("id"))
	if err != nil {
		return false, err
	}
	groups, from := registeredKind{all: v1.Kinds()}, v1.Resource{ResourceView: hcp.ResourceView{Project: vm.Project}}
	var ids []string
	for _, ref := range asList(want) {
		id, err := groups.idOf(ctx, s, "security-group", from, ref.(string))
		if err != nil {
			return false, err
		}
		ids = append(ids, id.(string))
	}
	return slices.Equal(slices.Sorted(slices.Values(ids)), slices.Sorted(slices.Values(vm.SecurityGroups))), nil
}

func (w *vmWork) setSecurityGroups(ctx context.Context, want object.Values) error {
	var in v1.SetSecurityGroups
	if err := (object.Values{"security_groups": want["security_groups"]}).Into(&in); err != nil {
		return err
	}
	return w.run(ctx, func() (client.Accepted, error) { return w.p.SetSecurityGroups(ctx, w.id, in.SecurityGroups) })
}
