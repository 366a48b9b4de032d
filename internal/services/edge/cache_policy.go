package edge

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// CacheSpec is what users set.
type CacheSpec struct {
	Route             string    `json:"route" ref:"http-route" kind:"immutable,column" doc:"The HTTP route whose responses it keeps"`
	DefaultTTLSeconds int       `json:"default_ttl_seconds,omitempty" kind:"column" label:"Default TTL seconds" minimum:"0" maximum:"31536000" doc:"How long to keep a response if neither a rule nor the origin says so. By default, it is not kept"`
	Rules             []TTLRule `json:"rules,omitempty" maxItems:"20" doc:"Lifetimes that override the origin's. The first rule that matches applies"`
	StaleSeconds      int       `json:"stale_seconds,omitempty" kind:"column,default=3600" minimum:"0" maximum:"31536000" doc:"How long after its lifetime a response is served while the origin fails. Defaults to 3600"`
	IgnoreQuery       bool      `json:"ignore_query,omitempty" doc:"Serve the same response whatever the query is"`
}

// TTLRule is a lifetime for some paths.
type TTLRule struct {
	PathPrefix string `json:"path_prefix,omitempty" maxLength:"512" doc:"The start of the paths, such as /static/"`
	PathSuffix string `json:"path_suffix,omitempty" maxLength:"512" doc:"The end of the paths, such as .css"`
	TTLSeconds int    `json:"ttl_seconds" label:"TTL seconds" minimum:"0" maximum:"31536000" doc:"How long to keep their responses. With 0, they are not kept"`
}

// CacheStatus is what HCP sets.
type CacheStatus struct {
	Place placeOfRoute `json:"private"`
}

// PurgeArgs are the arguments of the verb purge.
type PurgeArgs struct {
	Path   string `json:"path" minLength:"1" maxLength:"512" doc:"The path whose responses to remove, for all hosts and queries"`
	Prefix bool   `json:"prefix,omitempty" doc:"Remove those of every path that starts with it"`
}

// CachePolicy is a resource of its kind.
type CachePolicy = kind.Object[CacheSpec, CacheStatus]

func cachePolicyKind() kind.Kind {
	entry := servicevms.Entry[CacheSpec, CacheStatus, balancer.Config, balancer.Cache]{
		Role: role(), GroupKind: KindLoadBalancer,
		GroupOf: func(c *CachePolicy) string { return c.Status.Place.LoadBalancer },
		Value:   func(_ context.Context, c *CachePolicy) (*balancer.Cache, error) { return new(cacheOf(c)), nil },
		Swap:    swapCache,
	}
	return kind.Define(kind.Definition[CacheSpec, CacheStatus]{
		Name: KindCachePolicy, Plural: "cache-policies", Service: "cdn", DefaultLimit: 500, ForcesParts: true,
		Summary: "A cache policy makes a load balancer keep the public responses of an HTTP route",
		Example: CacheSpec{Route: "shop", DefaultTTLSeconds: 60},
		Admit:   admitCache, Prepare: prepareCache,
		Create: entry.Create(), Update: entry.Update(), Delete: entry.Delete(), WarnOfDelete: entry.WarnOfDelete,
		Verbs: []kind.Verb[CacheSpec, CacheStatus]{{
			Name: "purge", Summary: "Remove responses from the caches of both members", Operator: true, In: servicevms.Usable(),
			Args:  PurgeArgs{Path: "/index.html"},
			Check: checkPurge,
			Steps: []kind.Step[CacheSpec, CacheStatus]{{Name: "purge", Do: purge}},
		}},
	})
}

func cacheOf(c *CachePolicy) balancer.Cache {
	cache := balancer.Cache{DefaultTTLSeconds: c.Spec.DefaultTTLSeconds, StaleSeconds: c.Spec.StaleSeconds, IgnoresQuery: c.Spec.IgnoreQuery}
	for _, rule := range c.Spec.Rules {
		cache.Rules = append(cache.Rules, balancer.TTLRule(rule))
	}
	return cache
}

func admitCache(c *CachePolicy) error {
	err := asInvalid(cacheOf(c).Check())
	for _, rule := range c.Spec.Rules {
		err = cmp.Or(err, refuseWildcard("/rules", rule.PathPrefix, rule.PathSuffix))
	}
	return err
}

func prepareCache(ctx context.Context, c *CachePolicy, env kind.Env) error {
	route, err := kind.Get[RouteSpec, struct{}](ctx, env.Store, c.Project, KindRoute, c.Spec.Route)
	if err != nil {
		return err
	}
	c.Status.Place.LoadBalancer = route.Spec.LoadBalancer
	return claim(ctx, env, route.ID+"/cache", "policy", "is already the route's cache policy")
}

// swapCache keeps the purges, which a member may not have run yet.
func swapCache(to *desired, c *CachePolicy, v *balancer.Cache) *balancer.Cache {
	if v != nil {
		v.Purges = to.Config.Caches[c.Spec.Route].Purges
	}
	return servicevms.SwapIn(&to.Config.Caches, c.Spec.Route, v)
}

func purgeOf(c CachePolicy, job hcp.JobID) balancer.Purge {
	args := kind.ArgsOf[PurgeArgs](c)
	return balancer.Purge{ID: string(job), Path: args.Path, IsPrefix: args.Prefix}
}

func checkPurge(c CachePolicy) error {
	p := purgeOf(c, "any")
	return cmp.Or(asInvalid(p.Check()), refuseWildcard("/path", p.Path))
}

// keptPurges bounds the size of the documents. A member that misses more purges the whole route.
const keptPurges = 10

func purge(ctx context.Context, c *CachePolicy) error {
	next := purgeOf(*c, c.Job.ID)
	return role().Apply(ctx, c.Job, c.Status.Place.LoadBalancer, func(to *desired) {
		if cache, exists := to.Config.Caches[c.Spec.Route]; exists && !slices.Contains(cache.Purges, next) {
			cache.Purges = append(cache.Purges[max(0, len(cache.Purges)-keptPurges+1):], next)
			to.Config.Caches[c.Spec.Route] = cache
		}
	})
}
