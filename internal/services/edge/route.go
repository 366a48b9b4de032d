package edge

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// RouteSpec is what users set.
type RouteSpec struct {
	LoadBalancer string   `json:"load_balancer" ref:"http-load-balancer" kind:"immutable,column" doc:"The HTTP load balancer that it belongs to"`
	Hosts        []string `json:"hosts,omitempty" kind:"column" maxItems:"20" doc:"The hosts that it matches, such as shop.example.com or *.example.com. Defaults to all"`
	Path         string   `json:"path,omitempty" kind:"column,default=/" maxLength:"512" doc:"The path that it matches, with all below it. Defaults to /"`
	ExactPath    bool     `json:"exact_path,omitempty" doc:"Match only the path itself"`

	RedirectTo        string `json:"redirect_to,omitempty" maxLength:"1024" doc:"Answer with a redirect to this URL or path, instead of forwarding to targets"`
	RedirectStatus    int    `json:"redirect_status,omitempty" minimum:"0" maximum:"308" doc:"301, 302, 303, 307 or 308. Defaults to 302"`
	RedirectKeepsPath bool   `json:"redirect_keeps_path,omitempty" doc:"Append the request's path and query to redirect_to"`
	Bucket            string `json:"bucket,omitempty" ref:"bucket" edge:"connected_to" kind:"immutable" doc:"Serve the objects of this bucket to every client, instead of forwarding to targets"`

	Protocol       string `json:"protocol,omitempty" kind:"default=http" enum:"http,h2c" doc:"What the targets speak. gRPC needs h2c. Defaults to http"`
	Affinity       string `json:"affinity,omitempty" kind:"default=none" enum:"none,cookie,client_ip" doc:"What keeps a client on one target. Defaults to none"`
	TimeoutSeconds int    `json:"timeout_seconds,omitempty" kind:"default=60" minimum:"0" maximum:"3600" doc:"How long a target may be silent. Defaults to 60"`

	HealthCheckPath    string `json:"health_check_path,omitempty" maxLength:"512" doc:"A path at which healthy targets answer GET with 200 to 399. Without it, the check only connects"`
	HealthCheckSeconds int    `json:"health_check_seconds,omitempty" kind:"default=2" minimum:"0" maximum:"300" doc:"The time between two health checks. Defaults to 2"`

	SetRequestHeaders     map[string]string `json:"set_request_headers,omitempty" doc:"Headers to add to requests, or to replace"`
	RemoveRequestHeaders  []string          `json:"remove_request_headers,omitempty" maxItems:"20" doc:"Headers to remove from requests"`
	SetResponseHeaders    map[string]string `json:"set_response_headers,omitempty" doc:"Headers to add to responses, or to replace"`
	RemoveResponseHeaders []string          `json:"remove_response_headers,omitempty" maxItems:"20" doc:"Headers to remove from responses"`
}

// Route is a resource of its kind.
type Route = kind.Object[RouteSpec, struct{}]

const slotReadKey kind.Slot = "read-key"

const anyHost = "*"

func routeKind() kind.Kind {
	entry := servicevms.Entry[RouteSpec, struct{}, balancer.Config, balancer.Route]{
		Role: role(), GroupKind: KindLoadBalancer,
		GroupOf: func(r *Route) string { return r.Spec.LoadBalancer },
		Value:   routeValue,
		Swap: func(to *desired, r *Route, v *balancer.Route) *balancer.Route {
			return servicevms.SwapIn(&to.Config.Routes, r.ID, v)
		},
	}
	openBucket := []kind.Step[RouteSpec, struct{}]{kind.ApplyParts[RouteSpec, struct{}](), {Name: "connect_storage", Do: connectStorage}}
	return kind.Define(kind.Definition[RouteSpec, struct{}]{
		Name: KindRoute, Noun: "HTTP route", Service: "lb", DefaultLimit: 500, ForcesParts: true,
		Summary: "An HTTP route sends the requests for some hosts and a path to its targets, a bucket or a redirect",
		Example: RouteSpec{LoadBalancer: "web"},
		Admit:   admitRoute, Prepare: claimMatches, WarnOfDelete: entry.WarnOfDelete,
		AlsoNeeds: func(stored, next RouteSpec) []string {
			if next.opensMoreThan(stored) {
				return []string{"storage_key.create"}
			}
			return nil
		},

		Parts: routeParts, HasNoData: true, Observe: observeRoute,
		Create:       slices.Concat(openBucket, entry.Create()),
		Update:       slices.Concat(openBucket, entry.Update()),
		BeforeDelete: entry.Delete(),
	})
}

// opensMoreThan reports whether a route may serve objects of a bucket that it did not serve before.
func (s RouteSpec) opensMoreThan(before RouteSpec) bool {
	matchesSame := s.Path == before.Path && s.ExactPath == before.ExactPath && slices.Equal(s.Hosts, before.Hosts)
	return s.Bucket != "" && (before.Bucket == "" || !matchesSame)
}

func admitRoute(r *Route) (err error) {
	s := &r.Spec
	for i, host := range s.Hosts {
		if host == anyHost && len(s.Hosts) == 1 {
			break
		}
		if s.Hosts[i], err = parseHost(host); err != nil {
			return hcp.InvalidField("/hosts", "invalid_host", "each of hosts "+err.Error()+"; it has no scheme, port or path")
		}
	}
	switch {
	case len(s.Hosts) == 0 && r.Stored != nil && len(r.Stored.Hosts) > 0:
		return hcp.InvalidField("/hosts", "empty_value", "hosts is empty; to match every host, set it to *")
	case s.RedirectTo != "" && s.Bucket != "":
		return hcp.InvalidField("/redirect_to", "not_both", "a route has either redirect_to or a bucket")
	case s.RedirectTo == "" && (s.RedirectStatus != 0 || s.RedirectKeepsPath):
		return hcp.InvalidField("/redirect_to", "required", "redirect_status and redirect_keeps_path need redirect_to")
	case s.opensMoreThan(*cmp.Or(r.Stored, &RouteSpec{})):
		r.Warn("whoever reaches the load balancer can read every object of the bucket whose key matches the route's path")
	}
	if s.redirectsToItself() {
		r.Warn("this route matches redirect_to too, so clients loop unless another route has that path; set exact_path")
	}
	return cmp.Or(refuseWildcard("/path", s.Path), asInvalid(routeOf(r).Check(),
		"redirect.location", "redirect_to", "redirect.status", "redirect_status",
		"health_check.path", "health_check_path", "health_check.interval_seconds", "health_check_seconds",
		"request_headers.set", "set_request_headers", "request_headers.remove", "remove_request_headers",
		"response_headers.set", "set_response_headers", "response_headers.remove", "remove_response_headers"))
}

func (s RouteSpec) redirectsToItself() bool {
	target, _, _ := strings.Cut(s.RedirectTo, "?")
	return target != "" && !s.ExactPath && strings.HasPrefix(target+"/", strings.TrimSuffix(s.Path, "/")+"/")
}

// parseHost returns a name, or a wildcard, in lower case and Punycode.
func parseHost(text string) (string, error) {
	rest, isWildcard := strings.CutPrefix(strings.TrimSpace(text), "*.")
	host, err := dns.ParseName(rest)
	if isWildcard {
		host = "*." + host
	}
	return host, err
}

// claimMatches keeps two routes from matching the same requests equally well.
func claimMatches(ctx context.Context, r *Route, env kind.Env) error {
	hosts, path := slices.Compact(slices.Sorted(slices.Values(r.Spec.Hosts))), balancer.NormalizePath(r.Spec.Path)
	if len(hosts) == 0 {
		hosts = []string{anyHost}
	}
	if !r.Spec.ExactPath {
		path = strings.TrimSuffix(path, "/")
	}
	for _, host := range hosts {
		key := fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendln(nil, host, path, r.Spec.ExactPath)))
		if err := claim(ctx, env, r.Spec.LoadBalancer+"/routes", key, "already has this path for the host "+host); err != nil {
			return err
		}
	}
	return nil
}

// routeOf lacks the bucket.
func routeOf(r *Route) balancer.Route {
	s := r.Spec
	route := balancer.Route{
		Name:            r.Name,
		Hosts:           s.Hosts,
		Path:            s.Path,
		IsExact:         s.ExactPath,
		Protocol:        s.Protocol,
		TimeoutSeconds:  s.TimeoutSeconds,
		HealthCheck:     balancer.HealthCheck{Path: s.HealthCheckPath, IntervalSeconds: s.HealthCheckSeconds},
		RequestHeaders:  balancer.Headers{Set: s.SetRequestHeaders, Remove: s.RemoveRequestHeaders},
		ResponseHeaders: balancer.Headers{Set: s.SetResponseHeaders, Remove: s.RemoveResponseHeaders},
	}
	if slices.Contains(s.Hosts, anyHost) {
		route.Hosts = nil
	}
	if s.Affinity != "none" {
		route.Affinity = s.Affinity
	}
	if s.RedirectTo != "" {
		route.Redirect = &balancer.Redirect{Location: s.RedirectTo, Status: cmp.Or(s.RedirectStatus, 302), KeepsPath: s.RedirectKeepsPath}
	}
	return route
}

func routeValue(ctx context.Context, r *Route) (*balancer.Route, error) {
	route := routeOf(r)
	if r.Spec.Bucket == "" {
		return &route, nil
	}
	bucket, bucketErr := kind.Get[buckets.Spec, buckets.Status](ctx, r.Job.Store, r.Project, buckets.KindBucket, r.Spec.Bucket)
	access, err := servicevms.Access(ctx, serviceOf(r.Job).Providers, bucket.Status.BucketName, r.PartID(slotReadKey))
	route.Bucket = &balancer.Bucket{Name: access.Bucket, Region: access.Region, AccessKey: access.AccessKey, SecretKey: access.SecretKey}
	return &route, cmp.Or(bucketErr, err)
}

func routeParts(r Route) []kind.Part {
	if r.Spec.Bucket == "" {
		return nil
	}
	return []kind.Part{{Slot: slotReadKey, Kind: buckets.KindKey, Body: kind.Body{"bucket": r.Spec.Bucket, "read_only": true}}}
}

func connectStorage(ctx context.Context, r *Route) error {
	if r.Spec.Bucket == "" {
		return nil
	}
	store, err := servicevms.ObjectStore(ctx, serviceOf(r.Job).Providers)
	if err := cmp.Or(err, servicevms.AwaitCreated(ctx, r.Job, KindLoadBalancer, r.Spec.LoadBalancer)); err != nil {
		return err
	}
	return role().Send(ctx, r.Job, r.Spec.LoadBalancer, func(to *desired) { to.ObjectStore = store })
}

func observeRoute(ctx context.Context, r *Route, see kind.Sight) (found kind.Finding, _ error) {
	key, err := see.Part(ctx, slotReadKey)
	if r.Spec.Bucket != "" && key.IsLost() {
		servicevms.Note(&found, "bucket_unreadable", "key_lost", "the route has lost its storage key; any update of the route makes a new one")
	}
	withheldErr := servicevms.NoteWithheld(ctx, see, &found, r.Project, buckets.KindKey, r.PartID(slotReadKey))
	return found, cmp.Or(err, withheldErr)
}
