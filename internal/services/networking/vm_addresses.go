package networking

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
)

// FloatingIPsByVM returns the addresses of a project's floating IPs that are attached to VMs, with IPv4 first.
func FloatingIPsByVM(ctx context.Context, r netsync.Reader, project hcp.ProjectID) (map[hcp.VMID][]string, error) {
	all, err := r.ResourcesOfKind(ctx, project, KindFloatingIP)
	if err != nil {
		return nil, err
	}
	byVM := map[hcp.VMID][]string{}
	for _, one := range all {
		o, isWanted, err := netsync.Decode[FloatingIPSpec, FloatingIPStatus](ctx, r, one)
		vm := hcp.VMID(o.Spec.VM)
		switch {
		case err != nil:
			return nil, err
		case !isWanted || vm == "":
		case o.Status.IP().Is4():
			byVM[vm] = slices.Insert(byVM[vm], 0, o.Status.IPAddress)
		default:
			byVM[vm] = append(byVM[vm], o.Status.IPAddress)
		}
	}
	return byVM, nil
}
