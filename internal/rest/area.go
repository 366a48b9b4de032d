package rest

import (
	"cmp"
	"context"
	"slices"

	"github.com/gofiber/fiber/v2"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Area is what one part of the API, such as VMs or a service, adds to the server. Every field is optional.
//
// Areas are also built for a server that has only Kinds, to list the routes. Building one must not use the store.
type Area struct {
	Routes []Route
	// Before keeps the released order of the table. Each key is a route that begins a section, which precedes that of its value.
	// With an empty value it comes last. A new route needs no entry.
	Before map[string]string
	// Amend changes the routes of other areas, by route ID. A service uses it for the generic routes of its kinds.
	Amend map[string]func(*Route)
	// Explain completes the explanation of a resource, by the name of its kind.
	Explain map[string]Explainer
	// Conditions finds those that resources have besides their stored ones, by the name of their kind.
	Conditions map[string]ConditionFinder
	// ReportsOwnHealth names the kinds that get no event for a change of health, because they have events of their own for that.
	ReportsOwnHealth []string
	// Bindable lets a role binding be limited to a resource of a kind that has no generic routes, by the name of the kind.
	Bindable map[string]BindableFinder
	// KeepsAccess names the kinds whose resources give their creator access that does not end with the creator's roles.
	KeepsAccess []string
	// FloatingIPs returns the public addresses that the VMs of a project show.
	FloatingIPs func(context.Context, hcp.ProjectID) (map[hcp.VMID][]string, error)
	// FirewallConditions returns those that a VM with a hypervisor's firewall has besides its stored ones.
	FirewallConditions func(context.Context, hcp.VMID) ([]hcp.Condition, error)
	// PortConditions returns what is known of the ports of VMs on subnets, by the ID of the VM or under "" for all.
	PortConditions func(context.Context) (map[string]hcp.Condition, error)
	// JobAnswers are samples of the responses that cancelling or retrying one of the area's jobs can have.
	JobAnswers []any
	// Checks find the area's items for `system status`.
	Checks []Check
	// CheckCluster finds the items for `system status` that a cluster's record shows.
	CheckCluster func(hcp.Cluster) []v1.Attention
	// Orphans find the area's objects that the store does not know, for `system orphans` and `system adopt`.
	Orphans []OrphanSource
	// RestoreSteps are the area's steps after a restore of the store, of which `system status` names the next.
	RestoreSteps []RestoreStep
	// Pages serve browsers without authentication, by Fiber path. They are not in the OpenAPI document.
	Pages map[string]fiber.Handler
	// Endpoints take the POST requests of other installations, by path. They are not in the OpenAPI document.
	Endpoints map[string]Endpoint
	// Tend is called several times a second, always from the same goroutine.
	Tend func()
}

// Explainer adds what a service knows about a resource to its explanation.
type Explainer func(context.Context, resource.Resource, *hcp.Explanation) error

// ConditionFinder reads what the resources of a kind have in common, once for each request. Every get and list calls it,
// so neither it nor its result may wait for a provider.
type ConditionFinder func(*Server, context.Context) (Diagnosis, error)

// Diagnosis returns the conditions that a resource has besides its stored ones.
type Diagnosis func(resource.Resource) ([]hcp.Condition, error)

// ByID returns the Diagnosis for conditions by resource ID. One under "" is that of all resources.
func ByID(conditions map[string]hcp.Condition) Diagnosis {
	return func(r resource.Resource) (found []hcp.Condition, _ error) {
		for _, id := range []string{r.ID, ""} {
			if condition, has := conditions[id]; has {
				found = append(found, condition)
			}
		}
		return found, nil
	}
}

// Each returns the ConditionFinder for a function that looks at one decoded resource.
func Each[S, T any](diagnose func(context.Context, kind.Object[S, T], kind.Sight) ([]hcp.Condition, error)) ConditionFinder {
	return func(s *Server, ctx context.Context) (Diagnosis, error) {
		sight := kind.Sight{Store: s.Store, Now: s.Clock.Now(), Services: s.Services}
		return func(r resource.Resource) ([]hcp.Condition, error) {
			o, err := kind.Decode[S, T](r)
			if err != nil {
				return nil, err
			}
			return diagnose(ctx, o, sight)
		}, nil
	}
}

// Check finds problems that need an operator's attention.
type Check struct {
	Rank Rank
	Find func(*Server, context.Context) ([]v1.Attention, error)
}

// Rank orders the items of one severity in `system status`, so that a cause comes before its effects.
type Rank int

const (
	RankService    Rank = iota // A service does not do its work.
	RankProvider               // A provider fails or differs from the store.
	RankAccounting             // No workload is affected.
)

// Attention runs the checks of that rank, in the order of the areas.
func (s *Server) Attention(ctx context.Context, rank Rank) (all []v1.Attention, err error) {
	for _, area := range s.Areas {
		for _, check := range area.Checks {
			if check.Rank != rank {
				continue
			}
			found, err := check.Find(s, ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	return all, nil
}

// Handler does the work of a route, after the call has been authorized and its body validated.
type Handler = func(*Server, *Call) (Answer, error)

// Bound adapts a method of an area that has its own state, and so already has the server.
func Bound(handle func(*Call) (Answer, error)) Handler {
	return func(_ *Server, c *Call) (Answer, error) { return handle(c) }
}

// inSections returns the routes of all areas. A section begins at an area's first route and at each route whose
// ID is in order. The sections are sorted by order, and those that it does not list come last.
func inSections(areas []Area, order []string) []Route {
	order = slices.Clone(order)
	for _, area := range areas {
		for first, next := range area.Before {
			order = slices.Insert(order, positionIn(order, next), first)
		}
	}
	var sections [][]Route
	for _, area := range areas {
		for i, r := range area.Routes {
			if i == 0 || slices.Contains(order, r.ID) {
				sections = append(sections, nil)
			}
			last := len(sections) - 1
			sections[last] = append(sections[last], r)
		}
	}
	slices.SortStableFunc(sections, func(a, b []Route) int { return cmp.Compare(positionIn(order, a[0].ID), positionIn(order, b[0].ID)) })
	return slices.Concat(sections...)
}

func positionIn(order []string, id string) int {
	if i := slices.Index(order, id); i >= 0 {
		return i
	}
	return len(order)
}
