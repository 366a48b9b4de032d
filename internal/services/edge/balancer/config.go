// Package balancer is the edge's part of a member's document, and of its report. It does no I/O. Admission and the agent
// both call its checks, so no text reaches an engine unchecked. Start reading at Config.
package balancer

// Service names the image and the agent's role.
const Service = "edge"

// The ports of a load balancer.
const HTTPPort, HTTPSPort = 80, 443

// Config is all that a load balancer should do. The keys of its maps are the IDs of resources, unless noted.
type Config struct {
	// Active names the member that should take the address now. It is empty outside of a handover.
	Active string `json:"active,omitempty"`

	Routes  map[string]Route  `json:"routes,omitempty"`
	Targets map[string]Target `json:"targets,omitempty"`
	Caches  map[string]Cache  `json:"caches,omitempty"` // by route
	Shield  *Shield           `json:"shield,omitempty"`

	Certificates map[string]Certificate `json:"certificates,omitempty"`
	// Challenges has the key authorizations of ACME's HTTP-01 by token. No route, redirect or Shield hides them.
	Challenges map[string]string `json:"challenges,omitempty"`
	// RedirectsToHTTPS answers each other request on HTTPPort with 308.
	RedirectsToHTTPS bool `json:"redirects_to_https,omitempty"`
}

// The values of Route.Protocol.
const (
	HTTP1 = "http"
	HTTP2 = "h2c" // as gRPC needs
)

// The values of Route.Affinity, which may be empty.
const (
	ByCookie   = "cookie"
	ByClientIP = "client_ip"
)

// Route handles the requests that it matches best: an exact host before the longest wildcard before any host, and then
// the longest path, an exact one first, and then the lowest ID. It has a redirect, a bucket or targets.
type Route struct {
	Name string `json:"name"` // for the access log
	// Hosts are lowercase DNS names, of which "*.example.com" matches all names below example.com. None matches any host.
	Hosts []string `json:"hosts,omitempty"`
	// Path is a prefix of whole segments unless IsExact is set, so /api matches /api and /api/v1 but not /apis.
	// Like all paths here, it is compared in the form of NormalizePath.
	Path    string `json:"path"`
	IsExact bool   `json:"exact,omitempty"`

	Redirect *Redirect `json:"redirect,omitempty"`
	Bucket   *Bucket   `json:"bucket,omitempty"`

	Protocol string `json:"protocol"`
	Affinity string `json:"affinity,omitempty"`
	// TimeoutSeconds is how long a target may be silent.
	TimeoutSeconds int         `json:"timeout_seconds"`
	HealthCheck    HealthCheck `json:"health_check"`

	RequestHeaders  Headers `json:"request_headers,omitzero"`
	ResponseHeaders Headers `json:"response_headers,omitzero"`
}

// Redirect answers in place of a target.
type Redirect struct {
	Location string `json:"location"` // an HTTP or HTTPS URL, or an absolute path
	Status   int    `json:"status"`
	// KeepsPath appends the request's path and query to Location.
	KeepsPath bool `json:"keeps_path,omitempty"`
}

// Bucket is an origin at the document's ObjectStore. The request's path is the object's key.
type Bucket struct {
	Name      string `json:"name"`
	Region    string `json:"region"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
}

// HealthCheck expects a status of 200 to 399 for a GET. Without a Path, it only connects.
type HealthCheck struct {
	Path            string `json:"path,omitempty"`
	IntervalSeconds int    `json:"interval_seconds"`
}

// Headers are changes to those of a message. Values are literal.
type Headers struct {
	Set    map[string]string `json:"set,omitempty"`
	Remove []string          `json:"remove,omitempty"`
}

// Target is a server of a route. It is ignored while Config lacks that route.
type Target struct {
	Name    string `json:"name"` // for the access log
	Route   string `json:"route"`
	Address string `json:"address"` // IPv4
	Port    int    `json:"port"`
	Weight  int    `json:"weight"` // 1 to 256
	// IsDraining gives it no new clients. Running requests, and clients with its cookie, continue.
	IsDraining bool `json:"draining,omitempty"`
}

// Cache keeps the public responses of a route.
type Cache struct {
	// DefaultTTLSeconds applies if neither a rule nor the origin gives a lifetime. With 0, such a response is not kept.
	DefaultTTLSeconds int `json:"default_ttl_seconds"`
	// Rules override the origin's lifetime, but never make a private response public. The first that matches applies.
	Rules []TTLRule `json:"rules,omitempty"`
	// StaleSeconds is how long after its lifetime a response is still served while the origin fails.
	StaleSeconds int  `json:"stale_seconds"`
	IgnoresQuery bool `json:"ignores_query,omitempty"`
	// Purges are the latest ones, oldest first. A member that does not find the last one it ran purges the whole route.
	Purges []Purge `json:"purges,omitempty"`
}

// TTLRule matches the paths that have both its prefix and its suffix. With a lifetime of 0, they are not kept.
type TTLRule struct {
	PathPrefix string `json:"path_prefix,omitempty"`
	PathSuffix string `json:"path_suffix,omitempty"`
	TTLSeconds int    `json:"ttl_seconds"`
}

// Purge removes the responses for a path, with any host and query.
type Purge struct {
	ID       string `json:"id"`
	Path     string `json:"path"`
	IsPrefix bool   `json:"prefix,omitempty"`
}

// The values of Shield.Mode.
const (
	Off    = "off"
	Detect = "detect"
	Block  = "block"
)

// Shield filters clients by address, then by their limits, and then has the WAF inspect their requests.
type Shield struct {
	DeniedCIDRs []string `json:"denied_cidrs,omitempty"`
	// TrustedCIDRs are exempt from the limits and the WAF, but not from DeniedCIDRs.
	TrustedCIDRs []string `json:"trusted_cidrs,omitempty"`

	// These limit each client address, unless they are 0.
	RequestsPerMinute int `json:"requests_per_minute,omitempty"`
	Connections       int `json:"connections,omitempty"`
	// HeaderTimeoutSeconds is the time in which a client must send its headers.
	HeaderTimeoutSeconds int `json:"header_timeout_seconds"`

	Mode       string      `json:"mode"`
	Exclusions []Exclusion `json:"exclusions,omitempty"`
}

// Exclusion turns off rules of the Core Rule Set, or else the whole WAF, at a path and below it.
type Exclusion struct {
	Path  string `json:"path"`
	Rules []int  `json:"rules,omitempty"`
}

// Certificate is in PEM. A client gets the one that has its server name, and of several the one that expires last.
type Certificate struct {
	Chain string `json:"chain"` // the server's first
	Key   string `json:"key"`
}

// The values of Status.Targets.
const (
	Checking  = "checking"
	Healthy   = "healthy"
	Unhealthy = "unhealthy"
)

// Status is what a member reports.
type Status struct {
	Targets map[string]TargetStatus `json:"targets,omitempty"`
	// Settings are those in force.
	Settings Digests `json:"settings,omitempty"`
}

// TargetStatus is a member's view of a target.
type TargetStatus struct {
	Health string `json:"health"`
	// Cause says why it is unhealthy, such as "the health check got status 503". It has no duration or counter.
	Cause string `json:"cause,omitempty"`
	// IsBusy is set while a draining target still has requests.
	IsBusy bool `json:"busy,omitempty"`
}
