package region

import (
	"context"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Peers is what the API needs of the other regions.
type Peers interface {
	// Forward sends a request to the home region. After a change, it waits until this region's copy has it.
	Forward(context.Context, State, Request) (Response, error)
	// DeleteProject calls remove in the home region once every other region has confirmed that the project is empty,
	// and can no longer create anything in it. If that fails, the project opens again.
	DeleteProject(ctx context.Context, s State, d Deletion, remove func() error) error
	// Unhealthy returns the names of the other regions that are not known to get the home region's changes.
	Unhealthy(context.Context, State) ([]string, error)
}

// Request is a request of the API. URI has no gateway's prefix.
type Request struct {
	Method, URI string
	Header      http.Header
	Body        []byte
}

// Response is a successful response of the API. A problem is returned as an error.
type Response struct {
	Status   int
	Body     []byte
	Warnings []string
	Replayed bool
}

// Deletion is a request to delete a project.
type Deletion struct {
	Project hcp.ProjectID `json:"project"`
	// IsForced also gives up resources that could still be undeleted.
	IsForced bool `json:"forced,omitempty"`
	IsDryRun bool `json:"dry_run,omitempty"`
}
