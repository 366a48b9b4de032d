package session

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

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
	isOwn := func(r v1.Region) bool { return r.Endpoint == strings.TrimRight(s.config.Server, "/") }
	if slices.ContainsFunc(regions, isOwn) {
		for i, r := range regions {
			regions[i].Local = isOwn(r)
		}
	}
	s.regions.Store(&regions)
}

// Region returns the name of the session's region, or "" if it has none.
func (s *Session) Region(ctx context.Context) (string, error) {
	regions, err := s.cloud(ctx)
	if i := slices.IndexFunc(regions, func(r v1.Region) bool { return r.Local }); i >= 0 {
		return regions[i].Name, nil
	}
	return "", err
}

// CheckRegion fails if a regional resource was last seen in another region of the cloud. All regions have the
// project, so nothing else would keep a plan from forgetting the resource and creating it again.
func (s *Session) CheckRegion(ctx context.Context, seenIn string) error {
	if seenIn == "" {
		return nil
	}
	regions, err := s.cloud(ctx)
	if slices.ContainsFunc(regions, func(r v1.Region) bool { return r.Name == seenIn && !r.Local }) {
		own, _ := s.Region(ctx) // The regions are known by now.
		return fmt.Errorf("it is in region %q, but the provider is connected to region %q; set region = %q, "+
			"or remove the resource from the state to create another one here", seenIn, own, seenIn)
	}
	return err
}

// ConfirmGone fails if a regional resource that this region lacks may be in another. A state from before the cloud does
// not say where it was last seen, so read looks in all of them.
func (s *Session) ConfirmGone(ctx context.Context, seenIn string, read func(*Session) error) error {
	switch own, err := s.Region(ctx); {
	case err != nil, own == seenIn:
		return err
	case seenIn != "":
		return fmt.Errorf("it was last seen in region %q, which the server no longer lists; set server to that installation, "+
			"or run tofu state rm if the resource is gone", seenIn)
	}
	foundIn, err := s.findElsewhere(ctx, func(v1.Region) bool { return true }, read)
	if err != nil {
		return err
	}
	return s.CheckRegion(ctx, foundIn)
}

// ConfirmSharedGone fails unless the home region also lacks a shared resource, because this region's copy may be old.
func (s *Session) ConfirmSharedGone(ctx context.Context, read func(*Session) error) error {
	home, err := s.findElsewhere(ctx, func(r v1.Region) bool { return r.Home }, read)
	if home != "" {
		return fmt.Errorf("the home region %q has it, but the provider's region has not caught up; see hcpctl region list, and retry", home)
	}
	return err
}

// findElsewhere returns the first of the selected other regions in which read succeeds, or "".
func (s *Session) findElsewhere(ctx context.Context, selects func(v1.Region) bool, read func(*Session) error) (string, error) {
	regions, err := s.cloud(ctx)
	for _, r := range regions {
		if r.Local || !selects(r) {
			continue
		}
		other, err := s.connectTo(ctx, r)
		if err == nil {
			err = read(other)
		}
		if err == nil {
			return r.Name, nil
		}
		if !IsNotFound(err) {
			return "", fmt.Errorf("it was not found, and region %q cannot confirm that it was deleted; if it was, run tofu state rm: %w",
				r.Name, err)
		}
	}
	return "", err
}

func (s *Session) connectTo(ctx context.Context, r v1.Region) (*Session, error) {
	cfg := s.config
	cfg.Server = r.Endpoint
	connect, _ := s.others.LoadOrStore(r.Name, sync.OnceValues(func() (*Session, error) { return Connect(ctx, cfg) }))
	return connect.(func() (*Session, error))()
}
