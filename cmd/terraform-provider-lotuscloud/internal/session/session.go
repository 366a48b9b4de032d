// Package session is the provider's connection to HCP: it waits for jobs and interprets errors.
// It knows nothing about Terraform's types.
package session

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Session is one configured provider block. It is safe for concurrent use.
type Session struct {
	*client.Client
	DefaultProject string // It may be empty.
	// Renames maps the old and new name of each object that this run renames to its ID, so that the plan of another
	// resource can tell a rename from a different object. A key is KIND/NAME. The name of a new object maps to "".
	Renames sync.Map
	// Blocking maps the ID of a VM to the error about a resource that it uses and that this plan deletes. Kept has the
	// IDs of the VMs that this plan keeps.
	Blocking, Kept sync.Map
	// FailsOnUse is set if such a VM fails the plan of a destroy.
	FailsOnUse bool
	// Waiting has the IDs of the resources whose update waits for another resource to give up a target.
	Waiting sync.Map
	locks   sync.Map
	config  Config
	others  sync.Map // by the name of a region, the function that connects to it once
	regions atomic.Pointer[[]v1.Region]
}

// Lock makes resources take turns with the object that has this ID.
func (s *Session) Lock(ctx context.Context, id string) (unlock func(), err error) {
	entry, _ := s.locks.LoadOrStore(id, make(chan struct{}, 1))
	turn := entry.(chan struct{})
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Await waits for a job. The error of a job that fails or outlasts ctx has the job's ID and trace ID.
func Await(ctx context.Context, p *client.Project, job hcp.JobView) error {
	done, err := p.Done(ctx, client.Accepted{AcceptedView: hcp.AcceptedView{JobID: job.ID}})
	if err != nil {
		return &jobError{err: err, job: job, isFinal: done.State.Final()}
	}
	return nil
}

// ProjectID resolves the name, ID or LRN of a project with a tenant's permissions.
func (s *Session) ProjectID(ctx context.Context, ref string) (string, error) {
	quota, err := s.Project(ref).Quota(ctx)
	for _, subject := range quota.Subjects {
		if subject.Scope == hcp.QuotaProject {
			return subject.ID, nil
		}
	}
	return "", cmp.Or(err, error(hcp.NotFound("project")))
}
