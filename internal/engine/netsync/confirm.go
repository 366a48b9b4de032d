package netsync

import (
	"context"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// Confirm implements resource.Confirmer. A host matters if it serves an object of the same project, because hosts
// enforce the rules, routes and load balancers of their VMs' whole VPC. Whatever cannot be read is not confirmed.
func (s *Syncer) Confirm(ctx context.Context, id string) bool {
	provider, err := s.Providers.Use(ctx, s.sourceOf(id).model.Service)
	confirmer, hasHosts := provider.(backend.Confirmer)
	if !hasHosts {
		return err == nil
	}
	affected := sync.OnceValues(func() ([]hcp.ProjectID, error) { return s.tenantsOfJob(ctx, id) })
	isConfirmed, err := confirmer.Confirm(ctx, func(other string) bool {
		own, ownErr := affected()
		theirs, err := s.tenantOf(ctx, other)
		return ownErr != nil || err != nil || slices.Contains(own, theirs)
	})
	return isConfirmed && err == nil
}

// tenantsOfJob returns the projects whose hosts enforce the job of a resource or a VM.
func (s *Syncer) tenantsOfJob(ctx context.Context, id string) (projects []hcp.ProjectID, err error) {
	var peers []string
	if from := s.sourceOf(id); from.Peers != nil {
		if peers, err = from.Peers(ctx, Reader{s.Store}, id); err != nil {
			return nil, err
		}
	}
	for _, object := range append(peers, id) {
		project, err := s.tenantOf(ctx, object)
		if err != nil {
			return nil, err
		}
		projects = append(projects, project)
	}
	return projects, nil
}

// tenants caches the projects of objects, which every job needs for all objects of a host that is down.
type tenants struct {
	sync.Mutex
	byID map[string]hcp.ProjectID
}

const maxTenants = 1 << 15

func (s *Syncer) tenantOf(ctx context.Context, id string) (hcp.ProjectID, error) {
	s.tenants.Lock()
	project, isKnown := s.tenants.byID[id]
	s.tenants.Unlock()
	if isKnown {
		return project, nil
	}
	project, err := s.recordedProject(ctx, id)
	if err != nil {
		return "", err
	}
	s.tenants.Lock()
	defer s.tenants.Unlock()
	if s.tenants.byID == nil || len(s.tenants.byID) >= maxTenants {
		s.tenants.byID = map[string]hcp.ProjectID{}
	}
	s.tenants.byID[id] = project.Tenant()
	return project.Tenant(), nil
}
