package api

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	bucketkinds "github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

func (k collection) bucketOrphanRoutes() []Route {
	list := opsRoute("ops.buckets.orphans", "GET", "/buckets/orphans", auth.ProviderRead, "bucket orphans",
		"List the buckets in the object storage that the database has no record of", nil, v1.Page[v1.OrphanBucket]{}, (*Server).listOrphanBuckets)
	adopt := opsRoute("ops.buckets.adopt", "POST", "/buckets/adopt", auth.BucketAdopt, "bucket adopt",
		"Adopt an orphaned bucket into a project", v1.AdoptBucket{}, k.bodies().accepted, (*Server).adoptBucket)
	adopt.Async, adopt.Audit, adopt.Status = true, AuditActor, http.StatusAccepted
	adopt.KeyRequired = true
	return []Route{list, adopt}
}

func (s *Server) orphanBuckets() bucketkinds.Orphans {
	return bucketkinds.Orphans{Store: s.Store, Providers: s.Setup.Registry}
}

func (s *Server) listOrphanBuckets(c *call) (answer, error) {
	found, err := s.orphanBuckets().List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return all(found, func(f objectstore.Found) v1.OrphanBucket {
		return v1.OrphanBucket{
			BucketName: f.Name, Project: f.Project, OtherInstallation: f.IsForeign,
			Public: f.IsPublic, Versioning: f.Versioning,
			Bytes: f.Bytes, Objects: f.Objects, QuotaBytes: f.QuotaBytes,
		}
	})
}

func (s *Server) adoptBucket(c *call) (answer, error) {
	var in v1.AdoptBucket
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	project, err := findIn(c, s.projects, in.Project, "project", "/project")
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	attempt.In = project
	adoption := bucketkinds.Adoption{BucketName: in.BucketName, Name: in.Name, Labels: in.Labels, TakeOver: in.TakeOver}
	if err := s.orphanBuckets().Adopt(c.ctx, adoption, &attempt.Request); err != nil {
		return answer{}, err
	}
	attempt.LRN = hcp.LRNOfResource(attempt.Kind, project.ID, attempt.ID)
	a, err := s.Admission.Admit(c.ctx, attempt)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) orphanBucketTrouble(ctx context.Context) ([]v1.Attention, error) {
	provider, _, err := backend.Find(ctx, s.Store, backend.ObjectStorage)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	names, err := netsync.OrphanBuckets(ctx, s.Store, provider, mostLooks)
	if len(names) == 0 {
		return nil, err
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "buckets_orphaned", Subject: provider.Name, Count: len(names),
		Message: fmt.Sprintf("provider %s has %s that the database has no record of, such as %s",
			provider.Name, several(len(names), "bucket", "buckets"), names[0]),
		Hint: "list them with hcpctl bucket orphans and adopt them; if another installation uses them, set the provider's option shared=true",
	}}, nil
}
