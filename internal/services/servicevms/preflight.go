package servicevms

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Preflight is the result of the read of that name.
type Preflight struct {
	Problems []Problem `json:"preflight,omitempty" doc:"What is missing"`
	Summary  string    `json:"summary" doc:"The result in one sentence"`
}

// Problem is something that a service lacks.
type Problem struct {
	Problem string `json:"problem" doc:"What is wrong"`
	Remedy  string `json:"remedy" doc:"What to do about it"`
}

type problems []Problem

func (p *problems) addIf(isWrong bool, remedy, format string, args ...any) {
	if isWrong {
		*p = append(*p, Problem{fmt.Sprintf(format, args...), remedy})
	}
}

// warnOfProblems refuses nothing, because an image may still be on its way to the clusters.
func warnOfProblems(ctx context.Context, o *offering, env kind.Env) error {
	found, err := preflight(ctx, env.Store, o.Spec)
	for _, p := range found {
		o.Warn("%s; %s", p.Problem, p.Remedy)
	}
	return err
}

func readPreflight(ctx context.Context, o offering, see kind.Sight) (Preflight, error) {
	found, err := preflight(ctx, see.Store, o.Spec)
	if found = append(found, kind.Instance[*Hub](see.Services).ListenerProblems()...); len(found) > 0 {
		return Preflight{found, "The service is not ready."}, err
	}
	return Preflight{Summary: "Nothing is missing. Only a member can show that the network reaches the endpoints."}, err
}

func preflight(ctx context.Context, store persistence.Store, o Offering) (found problems, _ error) {
	image, _, imageErr := read[hcp.Image](ctx, store, persistence.RecordImage, o.Image)
	networks, networksErr := persistence.ReadRecords[hcp.Network](ctx, store, persistence.RecordNetwork, "")
	providers, providersErr := backend.List(ctx, store)
	picture, err := catalog.ReadPicture(ctx, store)
	if err := cmp.Or(imageErr, networksErr, providersErr, err); err != nil {
		return nil, err
	}
	lacks := func(s backend.Service) bool {
		return !slices.ContainsFunc(providers, func(p backend.Provider) bool { return p.Service == s })
	}
	networks = slices.DeleteFunc(networks, func(n hcp.Network) bool { return n.Name != o.Network })

	found.addIf(image.ID == "", "build it, and run hcpctl image import", "there is no image %q", o.Image)
	found.addIf(image.ID != "" && !isUsable(image), "wait for its import, or activate it", "image %q is %s", o.Image, image.State)
	found.addIf(len(networks) == 0, "run hcpctl network create --services-only", "no zone has a network %q", o.Network)
	found.addIf(lacks(network.Service), "add OVN with hcpctl provider add", "there is no network provider, so tenants have no subnets")
	found.addIf(lacks(objectstore.Service) && !o.runsPairs(), "add a gateway with hcpctl provider add",
		"there is no object storage for backups")
	for _, p := range providers {
		if p.Service == objectstore.Service && !o.runsPairs() {
			found.checkObjectStore(p)
		}
	}
	for _, n := range networks {
		found.checkNetwork(o, n, image, picture)
	}
	slices.SortFunc(found, func(a, b Problem) int { return cmp.Compare(a.Problem, b.Problem) })
	return found, nil
}

func (p *problems) checkObjectStore(provider backend.Provider) {
	p.addIf(provider.Health.State == backend.Failing, "run hcpctl provider check "+provider.Name, "the object storage for backups is failing")
	endpoint, _ := objectstore.PublicEndpoint(provider.Endpoint, provider.Options) // It was checked when it was set.
	p.addIf(!provider.IsSimulated() && isLocal(endpoint), "set the option "+objectstore.OptionPublicEndpoint+" with hcpctl provider update",
		"members cannot reach the object storage for backups at %s", endpoint)
}

// isLocal reports whether a URL means another machine to everyone who uses it.
func isLocal(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // It is invalid for a name.
	return strings.EqualFold(u.Hostname(), "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}

func (p *problems) checkNetwork(o Offering, n hcp.Network, image hcp.Image, picture *catalog.Picture) {
	p.addIf(!n.ServicesOnly, "use one that was created with --services-only", "tenants can attach their VMs to network %s", n.ID)
	hosts := 0
	for id := range n.On {
		c := picture.Clusters[id]
		p.addIf(isUsable(image) && image.Artefacts[id] == "", "run hcpctl image distribute", "cluster %s lacks image %q", c.Name, o.Image)
		p.addIf(c.Info == nil, "run hcpctl cluster probe", "cluster %s has not been reached", c.Name)
		if c.Info != nil {
			hosts += len(c.Info.Hosts)
			p.addIf(!c.Info.Capabilities.Has(hcp.CapIndependentVolumes) && !o.runsPairs(),
				"remove the cluster from the network", "cluster %s has no independent volumes", c.Name)
		}
	}
	needed := MaxMembers
	if o.runsPairs() {
		needed = pairMembers
	}
	p.addIf(hosts < needed && !o.SharesHosts, "add hosts, or set shares_hosts",
		"network %s reaches %d of the %d hosts that a replicated group needs", n.ID, hosts, needed)
}

func isUsable(i hcp.Image) bool { return i.State == hcp.ImageActive || i.State == hcp.ImageDeprecated }
