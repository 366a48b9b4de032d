package command

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// Regions lists the regions of the server's cloud. A server that predates regions has none.
func (a *App) Regions(ctx context.Context) ([]v1.Region, error) {
	t, err := a.SignedIn()
	if err != nil {
		return nil, err
	}
	c, err := a.Connect(t)
	if err != nil {
		return nil, err
	}
	page, err := c.ListRegions(ctx)
	if err != nil && hcp.AsError(err).Reason == "no_route" {
		return nil, nil
	}
	return page.Items, err
}

// RegionNames completes the name of a region.
func (a *App) RegionNames(ctx context.Context, _ string) ([]string, error) {
	regions, err := a.Regions(ctx)
	return regionNames(regions), err
}

func regionNames(regions []v1.Region) (names []string) {
	for _, r := range regions {
		names = append(names, r.Name)
	}
	return names
}

// enterTimeout is how long a region has to say which one it is.
const enterTimeout = 10 * time.Second

// enter directs the run to a region, and checks that this region answers there. The token goes along, because the server
// that it belongs to has listed the endpoint.
func (a *App) enter(ctx context.Context, r v1.Region) error {
	t := *a.Known
	t.Server, t.ServerVia = config.CanonicalServer(r.Endpoint), "the region "+r.Name
	a.Known = &t
	probe, cancel := context.WithTimeout(ctx, enterTimeout)
	defer cancel()
	regions, err := a.Regions(probe)
	switch {
	case slices.ContainsFunc(regions, func(seen v1.Region) bool { return seen.Local && seen.Name == r.Name }):
		return nil
	case err != nil && (probe.Err() == nil || ctx.Err() != nil):
		return err
	}
	return &failure.Error{
		Code:    hcp.CodeUnavailable,
		Reason:  "region_unreachable",
		Message: "region " + r.Name + " does not answer at " + r.Endpoint,
		Try:     "hcpctl region list -o wide",
	}
}

// selectRegion directs the run to the region that --in-region names, or to that of its arguments.
func (a *App) selectRegion(ctx context.Context, args []string) error {
	name, isGiven := a.Global.region, a.Given("in-region")
	if isGiven && len(a.Path) > 0 && slices.Contains([]string{"context", "login"}, a.Path[0]) {
		return failure.Usage("invalid_flag", "%s does not take --in-region; give the region's endpoint as --server", a.Path[0])
	}
	if !isGiven {
		if a.Env["HCP_REGION"] != "" {
			a.Warn("HCP_REGION applies only to Terraform; hcpctl takes --in-region, or a context with the region's endpoint")
		}
		if name = regionOfAll(args); name == "" {
			return nil
		}
	}
	regions, err := a.Regions(ctx)
	i := slices.IndexFunc(regions, func(r v1.Region) bool { return r.Name == name })
	switch {
	case i >= 0 && regions[i].Local && !isGiven:
	case i >= 0:
		a.Global.region = name // Suggested commands also go there.
		return a.enter(ctx, regions[i])
	case !isGiven: // The server judges the LRN.
	case err != nil:
		return err
	case len(regions) == 0:
		return noRegions("--in-region")
	default:
		return failure.Usage("unknown_region", "unknown region %q; the regions are %s", name, strings.Join(regionNames(regions), ", "))
	}
	return nil
}

// regionOfAll returns a region only if every argument is an LRN of it. A name beside an LRN must keep its meaning.
func regionOfAll(args []string) (region string) {
	for i, arg := range args {
		l, err := hcp.ParseLRN(arg)
		if err != nil || i > 0 && l.Region != region {
			return ""
		}
		region = l.Region
	}
	return region
}

func noRegions(flag string) error {
	return failure.Usage("no_regions", "%s requires a cloud of regions, but the server has joined none", flag)
}
