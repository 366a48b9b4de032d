package session

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// listRegions returns none for a server that predates regions.
func listRegions(ctx context.Context, c *client.Client) ([]v1.Region, error) {
	page, err := c.ListRegions(ctx)
	if err != nil && hcp.AsError(err).Reason == "no_route" {
		return nil, nil
	}
	return page.Items, err
}

// endpointOf returns the URL of a region. Even the one that answers may not be at the client's URL, because a gateway
// can have it stand in for another.
func endpointOf(ctx context.Context, c *client.Client, name string) (string, error) {
	regions, err := listRegions(ctx, c)
	if err != nil {
		return "", explainProbe(err)
	}
	var names []string
	for _, r := range regions {
		if r.Name == name {
			return r.Endpoint, nil
		}
		names = append(names, r.Name)
	}
	if len(names) == 0 {
		return "", fmt.Errorf("region is %q, but the server has not joined a cloud of regions; omit region and HCP_REGION", name)
	}
	return "", fmt.Errorf("the cloud has no region %q; its regions are %s", name, strings.Join(names, ", "))
}

// cloud returns the regions, which it asks for once.
func (s *Session) cloud(ctx context.Context) ([]v1.Region, error) {
	if known := s.regions.Load(); known != nil {
		return *known, nil
	}
	regions, err := listRegions(ctx, s.Client)
	if err != nil {
		return nil, err
	}
	s.keepRegions(regions)
	return regions, nil
}

func (s *Session) keepRegions(regions []v1.Region) {
	// The region with the session's URL is its own, even if a gateway has had another one answer.
	isOwn := func(r v1.Region) bool { return r.Endpoint == strings.TrimRight(s.server, "/") }
	if slices.ContainsFunc(regions, isOwn) {
		for i, r := range regions {
			regions[i].Local = isOwn(r)
		}
	}
	s.regions.Store(&regions)
}

// Region returns the name of the session's region, or "" if it has none or cannot tell.
func (s *Session) Region(ctx context.Context) string {
	regions, _ := s.cloud(ctx)
	if i := slices.IndexFunc(regions, func(r v1.Region) bool { return r.Local }); i >= 0 {
		return regions[i].Name
	}
	return ""
}

// CheckRegion fails if a resource that is not found was last seen in another region of the cloud. All regions have the
// project, so nothing else would keep a plan from forgetting the resource and creating it again.
func (s *Session) CheckRegion(ctx context.Context, seenIn string) error {
	if seenIn == "" {
		return nil
	}
	regions, err := s.cloud(ctx)
	if slices.ContainsFunc(regions, func(r v1.Region) bool { return r.Name == seenIn && !r.Local }) {
		return fmt.Errorf("it is in region %q, but the provider is connected to region %q; set region = %q, "+
			"or remove the resource from the state to create another one here", seenIn, s.Region(ctx), seenIn)
	}
	return err
}
