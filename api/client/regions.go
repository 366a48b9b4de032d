package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListRegions lists the regions of the cloud. It is empty for an installation that has joined none.
func (c *Client) ListRegions(ctx context.Context) (v1.Page[v1.Region], error) {
	return get[v1.Page[v1.Region]](ctx, c, "/v1/regions", nil)
}

// GetRegion returns one region of the cloud.
func (c *Client) GetRegion(ctx context.Context, name string) (v1.Region, error) {
	return get[v1.Region](ctx, c, "/v1/regions/"+escape(name), nil)
}

// InitRegion makes the installation the home region of a new cloud.
func (o *Ops) InitRegion(ctx context.Context, in v1.InitRegion, opts ...CallOption) (v1.Region, error) {
	return mutate[v1.Region](ctx, o.c, http.MethodPost, ops+"/region/init", in, opts)
}

// InviteRegion creates a join token. Only the first response to a request has it.
func (o *Ops) InviteRegion(ctx context.Context, in v1.InviteRegion, opts ...CallOption) (v1.RegionInvitation, error) {
	return mutate[v1.RegionInvitation](ctx, o.c, http.MethodPost, ops+"/region-invitations", in, opts)
}

// JoinRegion makes the installation a region of a cloud. A dry run lists the conflicts.
func (o *Ops) JoinRegion(ctx context.Context, in v1.JoinRegion, opts ...CallOption) (v1.RegionJoinPlan, error) {
	return mutate[v1.RegionJoinPlan](ctx, o.c, http.MethodPost, ops+"/region/join", in, opts)
}

// PromoteRegion makes the region that answers the home region.
func (o *Ops) PromoteRegion(ctx context.Context, in v1.PromoteRegion, opts ...CallOption) (v1.Region, error) {
	return mutate[v1.Region](ctx, o.c, http.MethodPost, ops+"/region/promote", in, opts)
}

// LeaveRegion makes the region that answers a separate installation.
func (o *Ops) LeaveRegion(ctx context.Context, in v1.LeaveRegion, opts ...CallOption) error {
	_, err := mutate[struct{}](ctx, o.c, http.MethodPost, ops+"/region/leave", in, opts)
	return err
}

// UpdateRegion changes the addresses of a region.
func (o *Ops) UpdateRegion(ctx context.Context, name string, in v1.RegionAddresses, opts ...CallOption) (v1.Region, error) {
	return mutate[v1.Region](ctx, o.c, http.MethodPut, ops+"/regions/"+escape(name), in, opts)
}

// RemoveRegion removes a region from the cloud.
func (o *Ops) RemoveRegion(ctx context.Context, name string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/regions/"+escape(name), opts)
}

// DiscardedChanges lists the changes of identities that a promotion has undone in the region that answers.
func (o *Ops) DiscardedChanges(ctx context.Context) (v1.DiscardedChanges, error) {
	return get[v1.DiscardedChanges](ctx, o.c, ops+"/region/discarded", nil)
}

// ClearDiscardedChanges empties that list.
func (o *Ops) ClearDiscardedChanges(ctx context.Context, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/region/discarded", opts)
}
