// Package containers runs container services and functions, which it calls apps. The apps of a subnet share an environment: a
// hidden Kubernetes cluster, and a pair of gateways in whose documents each app is one entry. No step connects to a guest or a
// registry. Start reading at serviceKind, and then at deploySteps.
package containers

import (
	"context"
	"errors"
	"regexp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/services/containers/telemetry"
	"github.com/lotuscloud/hcp/persistence"
)

// The names of the kinds.
const (
	KindEnvironment = "container-environment"
	KindService     = "container-service"
	KindRuntime     = "function-runtime"
	KindSource      = "function-source"
	KindFunction    = "function"
)

// The services in the LRNs.
const lrnContainers, lrnServerless = "container", "serverless"

// AutomaticLabel marks the environments and the sources that HCP deletes once they are unused.
const AutomaticLabel = "deleted-when-unused"

// Kinds returns the kinds of the service.
func Kinds() kind.Registry {
	return kind.Registry{environmentKind(), serviceKind(), runtimeKind(), sourceKind(), functionKind()}
}

// Settings returns the configuration keys of the service.
func Settings() []config.Setting { return []config.Setting{RegistryMirror().Setting} }

var mirrorURL = regexp.MustCompile(`^https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?(/[\w./-]*)?$`)

// RegistryMirror is that of the environments which HCP creates.
func RegistryMirror() config.Option[string] {
	const usage = "URL of the registry that new container environments try first for every image; they reach it from their own subnets"
	return config.Text("containers.registry_mirror", usage, "").Validated(func(text string) error {
		if text != "" && !mirrorURL.MatchString(text) {
			return errors.New("must be an HTTP or HTTPS URL without credentials or a query")
		}
		return nil
	})
}

// Node is what the steps, the guards, the calls and the workers need of their node.
type Node struct {
	Store          persistence.Store
	Sealer         persistence.Sealer
	Clock          clock.Clock
	NewID          func(hcp.IDKind) string
	Telemetry      telemetry.Store
	RegistryMirror string
	// The following must not be called before the node has started.
	Submitter   func() resource.Submitter
	Queues      func() Queues
	IsObserving func(context.Context) (bool, error)
}

func nodeOf(job *kind.Job) Node { return kind.Instance[Node](job.Services) }

// list returns the resources of a project, or of all if that is empty.
func list[S, T any](ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName string) ([]kind.Object[S, T], error) {
	return kind.List[S, T](ctx, store, persistence.ResourceFilter{Project: project, AllProjects: project == "", Kind: kindName})
}

func invalid(pointer, reason, message, hint string) error {
	return hcp.AsError(hcp.InvalidField(pointer, reason, message)).WithHint(hint)
}
