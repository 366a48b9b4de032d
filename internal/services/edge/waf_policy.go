package edge

import (
	"cmp"
	"context"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// WAFSpec is what users set.
type WAFSpec struct {
	LoadBalancer string      `json:"load_balancer" ref:"http-load-balancer" kind:"immutable,column" doc:"The HTTP load balancer that it protects"`
	Mode         string      `json:"mode,omitempty" kind:"column,default=detect" enum:"detect,block,off" doc:"Whether requests that match the OWASP Core Rule Set are logged, blocked or not looked for. Defaults to detect. The lists and limits always apply"`
	Exclusions   []Exclusion `json:"exclusions,omitempty" maxItems:"50" doc:"The paths at which some or all rules are off"`

	DeniedCIDRs  []string `json:"denied_cidrs,omitempty" label:"Denied CIDRs" maxItems:"500" doc:"The IPv4 ranges whose clients are refused"`
	TrustedCIDRs []string `json:"trusted_cidrs,omitempty" label:"Trusted CIDRs" maxItems:"500" doc:"The IPv4 ranges to which neither the limits nor the rules apply"`

	RequestsPerMinute    int `json:"requests_per_minute,omitempty" kind:"column" minimum:"0" maximum:"1000000" doc:"The rate above which a client address gets 429. Defaults to no limit"`
	ConnectionsPerClient int `json:"connections_per_client,omitempty" minimum:"0" maximum:"10000" doc:"How many connections a client address may have at once. Defaults to no limit"`
	HeaderTimeoutSeconds int `json:"header_timeout_seconds,omitempty" kind:"default=10" minimum:"0" maximum:"60" doc:"The time in which a client must send its headers. Defaults to 10"`
}

// Exclusion turns off rules at a path.
type Exclusion struct {
	Path     string   `json:"path" minLength:"1" maxLength:"512" doc:"The path, with all below it"`
	Rules    []string `json:"rules,omitempty" maxItems:"20" doc:"The IDs of the rules, as the access log shows them"`
	AllRules bool     `json:"all_rules,omitempty" doc:"Turn off every rule, instead of those in rules"`
}

// WAFPolicy is a resource of its kind.
type WAFPolicy = kind.Object[WAFSpec, struct{}]

func wafPolicyKind() kind.Kind {
	entry := servicevms.Entry[WAFSpec, struct{}, balancer.Config, balancer.Shield]{
		Role: role(), GroupKind: KindLoadBalancer,
		GroupOf: func(w *WAFPolicy) string { return w.Spec.LoadBalancer },
		Value:   func(_ context.Context, w *WAFPolicy) (*balancer.Shield, error) { return shieldOf(w.Spec) },
		Swap: func(to *desired, _ *WAFPolicy, v *balancer.Shield) (before *balancer.Shield) {
			before, to.Config.Shield = to.Config.Shield, v
			return before
		},
	}
	return kind.Define(kind.Definition[WAFSpec, struct{}]{
		Name: KindWAFPolicy, Plural: "waf-policies", Noun: "WAF policy", Service: "ddos", ForcesParts: true,
		Summary: "A WAF policy filters the clients of a load balancer by address and rate, and inspects their requests for attacks",
		Example: WAFSpec{LoadBalancer: "web"},
		Admit: func(w *WAFPolicy) error {
			_, err := shieldOf(w.Spec)
			return err
		},
		Prepare: func(ctx context.Context, w *WAFPolicy, env kind.Env) error {
			return claim(ctx, env, w.Spec.LoadBalancer+"/waf", "policy", "is already the load balancer's WAF policy")
		},
		Create: entry.Create(), Update: entry.Update(), Delete: entry.Delete(), WarnOfDelete: entry.WarnOfDelete,
	})
}

func shieldOf(s WAFSpec) (*balancer.Shield, error) {
	shield := balancer.Shield{
		DeniedCIDRs:          s.DeniedCIDRs,
		TrustedCIDRs:         s.TrustedCIDRs,
		RequestsPerMinute:    s.RequestsPerMinute,
		Connections:          s.ConnectionsPerClient,
		HeaderTimeoutSeconds: s.HeaderTimeoutSeconds,
		Mode:                 s.Mode,
	}
	for _, e := range s.Exclusions {
		if e.AllRules == (len(e.Rules) > 0) {
			return nil, hcp.InvalidField("/exclusions", "one_of", "each exclusion needs either rules or all_rules")
		}
		if err := refuseWildcard("/exclusions", e.Path); err != nil {
			return nil, err
		}
		exclusion := balancer.Exclusion{Path: e.Path}
		for _, text := range e.Rules {
			id, err := strconv.Atoi(text)
			if err != nil {
				return nil, hcp.InvalidField("/exclusions", "invalid_value", "each of an exclusion's rules must be an ID, such as 942100")
			}
			exclusion.Rules = append(exclusion.Rules, id)
		}
		shield.Exclusions = append(shield.Exclusions, exclusion)
	}
	return &shield, cmp.Or(
		servicevms.AdmitCIDRs("denied_cidrs", s.DeniedCIDRs),
		servicevms.AdmitCIDRs("trusted_cidrs", s.TrustedCIDRs),
		asInvalid(shield.Check(), "connections", "connections_per_client"),
	)
}
