// Package servicevms runs the groups of VMs beneath managed services. A service declares a Group, which gives its kind the
// parts, the steps and the observer. The package never connects to a guest: agents fetch their documents from the Hub.
// Start reading at Group.
package servicevms

import (
	"context"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// KindOffering is the kind with which operators enable a service.
const KindOffering = "managed-service"

// Offering is what operators set.
type Offering struct {
	Engine      string   `json:"engine" kind:"immutable,column" enum:"postgres,mysql,mongodb,kubernetes,edge,vpn,containers,shares" doc:"The service that the image was built for"`
	Image       string   `json:"image" kind:"column" minLength:"1" maxLength:"256" doc:"The name of the image. Members move to a new version of it in their maintenance window"`
	Network     string   `json:"network" kind:"immutable,column" minLength:"1" maxLength:"256" doc:"The name of the network on which members reach hcpd and the object storage. The service is enabled in each zone that has it"`
	Endpoints   []string `json:"endpoints" kind:"column" minItems:"1" maxItems:"16" doc:"The HOST:PORT at which members reach agents.listen of each node. A change applies to new VMs"`
	SharesHosts bool     `json:"shares_hosts,omitempty" doc:"Let the members of a group run on one host, whose failure then stops them all"`
}

func (o Offering) runsPairs() bool {
	return slices.Contains([]string{"edge", "vpn", "containers", "shares"}, o.Engine)
}

type offering = kind.Object[Offering, struct{}]

// Kinds returns the kinds of the service.
func Kinds() kind.Registry {
	return kind.Registry{kind.Define(kind.Definition[Offering, struct{}]{
		Name: KindOffering, OpsScope: true,
		Summary: "A managed service lets tenants create resources that run on service VMs, such as databases",
		Example: Offering{Engine: "postgres", Image: "hcp-postgres", Network: "services", Endpoints: []string{"192.0.2.10:7443"}},
		Admit:   admitOffering,
		Prepare: warnOfProblems,
		Reads:   []kind.Read[Offering, struct{}]{kind.ReadOf("preflight", "Check that a managed service has all that it needs", readPreflight)},
	})}
}

var hostName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]{0,252}$`)

func admitOffering(o *offering) error {
	for _, endpoint := range o.Spec.Endpoints {
		host, port, _ := net.SplitHostPort(endpoint)
		number, err := strconv.ParseUint(port, 10, 16)
		ip, _ := netip.ParseAddr(host)
		isLocal := ip.IsLoopback() || ip.IsUnspecified() || host == "localhost"
		if err != nil || number == 0 || isLocal || !ip.IsValid() && !hostName.MatchString(host) {
			return hcp.InvalidField("/endpoints", "invalid_endpoint",
				"each endpoint must be the HOST:PORT at which a VM on the network reaches hcpd, such as 192.0.2.10:7443")
		}
	}
	return nil
}

// offerings returns the oldest first.
func offerings(ctx context.Context, store persistence.Store) ([]offering, error) {
	filter := persistence.ResourceFilter{Kind: KindOffering, Page: persistence.Page{Limit: persistence.MaxLimit}}
	rows, err := persistence.ResourcesOf(store).ListResources(ctx, filter)
	all := make([]offering, len(rows))
	for i, r := range rows {
		if all[i], err = kind.Decode[Offering, struct{}](r); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b offering) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return all, err
}

// IsEnabled reports whether any service is.
func IsEnabled(ctx context.Context, store persistence.Store) (bool, error) {
	all, err := offerings(ctx, store)
	return len(all) > 0, err
}

// site is a service in one zone.
type site struct {
	Offering
	id      string // of the offering, or empty if the service is simulated
	network hcp.Network
}

// findSite returns the offering with an ID, or else the oldest one that serves a zone.
func findSite(ctx context.Context, store persistence.Store, service string, zone hcp.ZoneID, id string) (site, error) {
	all, err := offerings(ctx, store)
	if err != nil {
		return site{}, err
	}
	for _, o := range all {
		if o.Spec.Engine != service || id != "" && o.ID != id {
			continue
		}
		network, version, err := read[hcp.Network](ctx, store, persistence.RecordNetwork, string(zone)+"/"+o.Spec.Network)
		if err != nil || version > 0 {
			return site{o.Spec, o.ID, network}, err
		}
	}
	if is, err := isSimulated(ctx, store, zone); err != nil || is && id == "" {
		return simulatedSite(), err
	}
	return site{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "service_not_enabled", "%s is not enabled in the subnet's zone", service).
		WithHint("choose a subnet in another zone, or ask the operator to run hcpctl managed-service create")
}
