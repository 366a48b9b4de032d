package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
)

// ActorResource owns the row of a resource of a registered kind.
const ActorResource ActorKind = "resource"

// RecordResource is the kind of a Reference to a resource of a registered kind. One that is being deleted does not count as existing.
const RecordResource RecordKind = "resource"

// ResourceState is a resource with its fence. Only LoadResource fills in the jobs, as LoadVM does.
type ResourceState struct {
	Resource   resource.Resource
	Epoch, Seq int64
	Turn       Turn

	Jobs      []hcp.Job
	Last      *hcp.Job
	Attention []hcp.Job
}

// ResourceFilter selects resources of one project. Other zero fields do not filter.
type ResourceFilter struct {
	Project hcp.ProjectID
	// AllProjects replaces Project, for the work of HCP itself.
	AllProjects bool
	Kind        string
	Labels      map[string]string
	Where       filter.Expr // over ResourceFields
	Order       Order
	Page        Page
}

// ResourceFields is what a ResourceFilter's Where may test.
func ResourceFields() []filter.Field {
	return []filter.Field{{Name: "name", Kind: filter.Text}, {Name: "state", Kind: filter.Word, Words: words(hcp.ResourceStates())},
		{Name: "labels", Kind: filter.Map}, {Name: "owner", Kind: filter.Text}, {Name: "created_at", Kind: filter.Time}, {Name: "id", Kind: filter.Text}}
}

// Resources reads the resources of the registered kinds. They are written through Commit.Resource.
type Resources interface {
	// LoadResource returns all that an activation needs, in one consistent read.
	LoadResource(ctx context.Context, id string) (ResourceState, error)
	// GetResource finds a project's resource of a kind by ID or name. A system project also finds its tenant's by ID.
	// A name that several resources have is a CONFLICT; "ID/NAME" finds the one whose name scope has that ID.
	GetResource(ctx context.Context, project hcp.ProjectID, kind, idOrName string) (ResourceState, error)
	ListResources(ctx context.Context, f ResourceFilter) ([]resource.Resource, error)
	// OwnedChildren returns the IDs of the resources and VMs that a resource owns, newest first.
	OwnedChildren(ctx context.Context, id string) ([]string, error)
	// StrandedResources returns up to limit record-only resources whose project no longer exists.
	StrandedResources(ctx context.Context, limit int) ([]ResourceState, error)
}

// ResourcesOf returns the Resources of a store. A store that was implemented before that interface existed has none.
func ResourcesOf(s Store) Resources {
	if r, has := s.(Resources); has {
		return r
	}
	return noResources{}
}

type noResources struct{}

func (noResources) LoadResource(context.Context, string) (ResourceState, error) {
	return ResourceState{}, hcp.NotFound("resource")
}

func (noResources) GetResource(context.Context, hcp.ProjectID, string, string) (ResourceState, error) {
	return ResourceState{}, hcp.NotFound("resource")
}

func (noResources) ListResources(context.Context, ResourceFilter) ([]resource.Resource, error) {
	return nil, nil
}

func (noResources) OwnedChildren(context.Context, string) ([]string, error) { return nil, nil }

func (noResources) StrandedResources(context.Context, int) ([]ResourceState, error) { return nil, nil }
