package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// AddonSpec is what operators set.
type AddonSpec struct {
	Chart      string   `json:"chart" kind:"column" maxLength:"512" pattern:"^[a-z0-9][A-Za-z0-9:/._+-]*$" doc:"The name of a chart in the repository, or else an oci:// reference or the URL of a packaged chart"`
	Repository string   `json:"repository,omitempty" maxLength:"512" doc:"The URL of a Helm repository. A cluster reaches it from its own subnet"`
	Version    string   `json:"version" kind:"column" maxLength:"64" pattern:"^v?[0-9][A-Za-z0-9.+-]*$" doc:"The version of the chart. A cluster gets any change of an add-on with its next update"`
	PlainHTTP  bool     `json:"plain_http,omitempty" label:"Plain HTTP" doc:"Reach an OCI registry without TLS"`
	Namespace  string   `json:"namespace,omitempty" kind:"immutable,default=kube-system" maxLength:"63" doc:"The namespace to install it in. Defaults to kube-system"`
	Values     string   `json:"values,omitempty" kind:"file" maxLength:"16384" doc:"The chart's values in YAML. All tenants can read them"`
	Requires   []string `json:"requires,omitempty" maxItems:"8" doc:"The releases of other add-ons that a cluster must have too, and that are installed first"`

	EnforcesNetworkPolicy bool `json:"enforces_network_policy,omitempty" doc:"It enforces NetworkPolicy. Enabling or removing it replaces a cluster's nodes"`
}

// AddonStatus is what HCP sets.
type AddonStatus struct {
	Release string `json:"release,omitempty" kind:"immutable" doc:"The name of its Helm release, which is the add-on's first name"`
}

// Addon is a resource of its kind.
type Addon = kind.Object[AddonSpec, AddonStatus]

func addonKind() kind.Kind {
	return kind.Define(kind.Definition[AddonSpec, AddonStatus]{
		Name: KindAddon, Noun: "K8s addon", Service: lrnService, OpsScope: true, TenantsRead: true,
		Summary: "A K8s addon is a Helm chart that tenants can enable in their clusters",
		Example: AddonSpec{Chart: "oci://registry.example.com/charts/metrics", Version: "1.0.0"},
		Admit:   admitAddon,
	})
}

func admitAddon(a *Addon) error {
	const longestRelease = 53
	a.Status.Release = cmp.Or(a.Status.Release, a.Name)
	isURL := mirrorURL.MatchString(strings.NewReplacer("oci://", "https://", "+", "-").Replace(a.Spec.Chart))
	switch s := a.Spec; {
	case !isDNSLabel(a.Status.Release) || len(a.Status.Release) > longestRelease:
		return hcp.InvalidField("/name", "invalid_name", "the name must be at most 53 lowercase letters, digits and hyphens")
	case !isDNSLabel(s.Namespace):
		return hcp.InvalidField("/namespace", "invalid_name", "namespace must be lowercase letters, digits and hyphens")
	case s.Repository != "" && !mirrorURL.MatchString(s.Repository):
		return hcp.InvalidField("/repository", "invalid_url", "repository must be an HTTP or HTTPS URL without credentials or a query")
	case s.Repository == "" && !isURL, s.Repository != "" && !isDNSName(s.Chart):
		return hcp.InvalidField("/chart", "invalid_chart", "chart must be a name if repository is set, and else an oci:// reference or a URL")
	}
	if err := yaml.Unmarshal([]byte(a.Spec.Values), new(map[string]any)); err != nil {
		return hcp.InvalidField("/values", "invalid_yaml", "values must be a map in YAML: "+servicevms.Printable(err.Error()))
	}
	return nil
}

func releaseOf(a Addon) k8s.Addon {
	return k8s.Addon{
		Name:       a.Status.Release,
		Namespace:  a.Spec.Namespace,
		Chart:      a.Spec.Chart,
		Repository: a.Spec.Repository,
		Version:    a.Spec.Version,
		PlainHTTP:  a.Spec.PlainHTTP,
		Values:     a.Spec.Values,
	}
}

// addonsOf returns add-ons in the order of their installation.
func addonsOf(ctx context.Context, store persistence.Store, ids []string) (ordered []Addon, err error) {
	left := make([]Addon, len(ids))
	for i, id := range ids {
		if left[i], err = kind.Get[AddonSpec, AddonStatus](ctx, store, "", KindAddon, id); err != nil {
			return nil, err
		}
	}
	isMissing := func(release string) bool {
		return !slices.ContainsFunc(ordered, func(a Addon) bool { return a.Status.Release == release })
	}
	for len(left) > 0 {
		i := slices.IndexFunc(left, func(a Addon) bool { return !slices.ContainsFunc(a.Spec.Requires, isMissing) })
		if i < 0 {
			return nil, hcp.InvalidField("/addons", "addon_required",
				"add-on "+left[0].Name+" requires "+strings.Join(left[0].Spec.Requires, " and ")+"; add that to addons")
		}
		if release := left[i].Status.Release; !isMissing(release) {
			return nil, hcp.InvalidField("/addons", "repeated", "two add-ons have the release "+release+"; choose one")
		}
		ordered = append(ordered, left[i])
		left = slices.Delete(left, i, i+1)
	}
	return ordered, nil
}
