package routes

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	bucketkinds "github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

func bucketOrphanRoutes(k kinds.Collection) []rest.Route {
	list := rest.OpsRoute("ops.buckets.orphans", "GET", "/buckets/orphans", auth.ProviderRead, "bucket orphans",
		"List the buckets in the object storage that the database has no record of", nil, v1.Page[v1.OrphanBucket]{}, listOrphanBuckets)
	adopt := rest.OpsRoute("ops.buckets.adopt", "POST", "/buckets/adopt", auth.BucketAdopt, "bucket adopt",
		"Adopt an orphaned bucket into a project", v1.AdoptBucket{}, k.Bodies().Accepted, adoptBucket)
	adopt.Async, adopt.Audit, adopt.Status = true, rest.AuditActor, http.StatusAccepted
	adopt.KeyRequired = true
	return []rest.Route{list, adopt}
}

func orphanBuckets(s *rest.Server) bucketkinds.Orphans {
	return bucketkinds.Orphans{Store: s.Store, Providers: s.Backends}
}

func orphanSource() rest.OrphanSource {
	return rest.OrphanSource{
		List: rest.AtProvider(objectstore.Service, ownOrphans),
		Adopt: func(o orphan.Object, as rest.Adoption) rest.Delegation {
			return rest.Delegation{Route: "ops.buckets.adopt", Body: v1.AdoptBucket{BucketName: o.Ref.ID, Project: as.Project, Name: as.Name}}
		},
	}
}

func ownOrphans(s *rest.Server, ctx context.Context, _ backend.Provider) (own []orphan.Object, _ error) {
	found, err := orphanBuckets(s).List(ctx)
	for _, f := range found {
		if !f.IsForeign {
			own = append(own, orphan.Object{ID: objectstore.BucketID(f.Name), Kind: bucketkinds.KindBucket, Name: bucketkinds.NameIn(f.Name),
				Project: f.Project, Ref: hcp.ProviderRef{ID: f.Name}})
		}
	}
	return own, err
}

func listOrphanBuckets(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	found, err := orphanBuckets(s).List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(found, func(f objectstore.Found) v1.OrphanBucket {
		return v1.OrphanBucket{
			BucketName: f.Name, Project: f.Project, OtherInstallation: f.IsForeign,
			Public: f.IsPublic, Versioning: f.Versioning,
			Bytes: f.Bytes, Objects: f.Objects, QuotaBytes: f.QuotaBytes,
		}
	})
}

func adoptBucket(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AdoptBucket
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	project, err := rest.FindTenant(c, in.Project, "/project")
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	attempt.In = project
	adoption := bucketkinds.Adoption{BucketName: in.BucketName, Name: in.Name, Labels: in.Labels, TakeOver: in.TakeOver}
	if err := orphanBuckets(s).Adopt(c.Ctx, adoption, &attempt.Request); err != nil {
		return rest.Answer{}, err
	}
	attempt.LRN = hcp.LRNOfResource(attempt.Kind, project.ID, attempt.ID)
	a, err := s.Admission.Admit(c.Ctx, attempt)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

func orphanBucketTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	provider, _, err := backend.Find(ctx, s.Store, objectstore.Service)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	names, err := bucketkinds.OrphanBuckets(ctx, s.Store, provider)
	if len(names) == 0 {
		return nil, err
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "buckets_orphaned", Subject: provider.Name, Count: len(names),
		Message: fmt.Sprintf("provider %s has %s that the database has no record of, such as %s",
			provider.Name, rest.Several(len(names), "bucket", "buckets"), names[0]),
		Hint: "list them with hcpctl bucket orphans and adopt them; if another installation uses them, set the provider's option shared=true",
	}}, nil
}
