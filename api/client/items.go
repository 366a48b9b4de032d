package client

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// GetReservation returns a reservation by ID or LRN.
func (p *Project) GetReservation(ctx context.Context, reservation string) (v1.Reservation, error) {
	return get[v1.Reservation](ctx, p.c, p.path+"/reservations/"+escape(reservation), nil)
}

// GetNetwork returns a network by ID or LRN, or by a name that only one zone has.
func (p *Project) GetNetwork(ctx context.Context, network string) (v1.Network, error) {
	return get[v1.Network](ctx, p.c, p.path+"/networks/"+escape(network), nil)
}

// GetConsole returns one of the project's console sessions by ID.
func (p *Project) GetConsole(ctx context.Context, id string) (v1.ConsoleSession, error) {
	return get[v1.ConsoleSession](ctx, p.c, p.path+"/consoles/"+escape(id), nil)
}

// GetSnapshot returns a snapshot of a VM by name or ID.
func (p *Project) GetSnapshot(ctx context.Context, vm, snapshot string) (hcp.SnapshotView, error) {
	return get[hcp.SnapshotView](ctx, p.c, p.path+"/vms/"+escape(vm)+"/snapshots/"+escape(snapshot), nil)
}

// GetVolume returns a volume by ID or LRN, or by a name that only one of the project's volumes has.
func (p *Project) GetVolume(ctx context.Context, volume string) (v1.Volume, error) {
	return get[v1.Volume](ctx, p.c, p.path+"/volumes/"+escape(volume), nil)
}

// GetVMVolume returns a volume of a VM by name, ID or LRN.
func (p *Project) GetVMVolume(ctx context.Context, vm, volume string) (v1.Volume, error) {
	return get[v1.Volume](ctx, p.c, p.path+volumePath(vm, volume), nil)
}

// GetNetwork returns a network with its provider networks.
func (o *Ops) GetNetwork(ctx context.Context, network string) (v1.OpsNetwork, error) {
	return get[v1.OpsNetwork](ctx, o.c, ops+"/networks/"+escape(network), nil)
}

// GetNetworkAddress returns the allocation of a static IP address.
func (o *Ops) GetNetworkAddress(ctx context.Context, network, address string) (v1.NetworkAddress, error) {
	return get[v1.NetworkAddress](ctx, o.c, ops+"/networks/"+escape(network)+"/addresses/"+escape(address), nil)
}

// GetConsole returns a console session of any project by ID.
func (o *Ops) GetConsole(ctx context.Context, id string) (v1.ConsoleSession, error) {
	return get[v1.ConsoleSession](ctx, o.c, ops+"/consoles/"+escape(id), nil)
}

// GetBinding returns a role binding by ID.
func (o *Ops) GetBinding(ctx context.Context, id string) (hcp.RoleBinding, error) {
	return get[hcp.RoleBinding](ctx, o.c, ops+"/role-bindings/"+escape(id), nil)
}

// GetRole returns a built-in or custom role by name.
func (o *Ops) GetRole(ctx context.Context, role string) (v1.Role, error) {
	return get[v1.Role](ctx, o.c, ops+"/roles/"+escape(role), nil)
}

// GetGroup returns a group by name or ID.
func (o *Ops) GetGroup(ctx context.Context, group string) (hcp.Group, error) {
	return get[hcp.Group](ctx, o.c, ops+"/groups/"+escape(group), nil)
}

// GetUser returns the record of a user by subject or ID.
func (o *Ops) GetUser(ctx context.Context, user string) (v1.User, error) {
	return get[v1.User](ctx, o.c, ops+"/users/"+escape(user), nil)
}

// GetServiceAccount returns a service account by name, subject or ID.
func (o *Ops) GetServiceAccount(ctx context.Context, account string) (v1.ServiceAccount, error) {
	return get[v1.ServiceAccount](ctx, o.c, ops+"/service-accounts/"+escape(account), nil)
}

// GetKey returns an access key by ID, without its secret.
func (o *Ops) GetKey(ctx context.Context, account, id string) (v1.AccessKey, error) {
	return get[v1.AccessKey](ctx, o.c, ops+"/service-accounts/"+escape(account)+"/keys/"+escape(id), nil)
}

// GetFreeze returns a freeze by ID or LRN.
func (o *Ops) GetFreeze(ctx context.Context, freeze string) (hcp.Freeze, error) {
	return get[hcp.Freeze](ctx, o.c, ops+"/freezes/"+escape(freeze), nil)
}

// GetNode returns a control plane node by name.
func (o *Ops) GetNode(ctx context.Context, node string) (v1.Node, error) {
	return get[v1.Node](ctx, o.c, ops+"/system/nodes/"+escape(node), nil)
}
