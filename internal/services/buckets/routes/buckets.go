package routes

import (
	"encoding/json"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	bucketkinds "github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// bucketRoutes returns the routes that buckets have in addition to those of every kind.
func bucketRoutes(registry kind.Registry) []rest.Route {
	k, isRegistered := registry.Named(bucketkinds.KindBucket)
	if !isRegistered {
		return nil
	}
	routes := bucketOrphanRoutes(kinds.Collection{Kind: k})
	return append(routes, rest.Route{
		ID:      "buckets.usage",
		Method:  "GET",
		Path:    rest.TenantPath + "/buckets/{bucket}/usage",
		Action:  auth.Action(k.Action("read")),
		Scope:   hcp.ScopeTenant,
		CLI:     "bucket usage",
		Summary: "Show how many bytes and objects a bucket holds",
		Answer:  v1.BucketUsage{},
		Noun:    k.Noun,
		Handle:  bucketUsage(kinds.Collection{Kind: k}),
	})
}

func bucketUsage(k kinds.Collection) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		r, err := k.Find(s, c)
		if err != nil {
			return rest.Answer{}, err
		}
		b, err := kind.Decode[bucketkinds.Spec, bucketkinds.Status](r)
		if err != nil {
			return rest.Answer{}, err
		}
		u, err := bucketkinds.Contents{Providers: s.Backends}.Usage(c.Ctx, b)
		return rest.OKOr(v1.BucketUsage{Name: b.Name, Bytes: u.Bytes, Objects: u.Objects, QuotaBytes: b.Spec.QuotaBytes(), Empty: u.IsEmpty}, err)
	}
}

// withSecretAccessKey adds the secret to the response after that has been stored, so that a replay does not have it.
func withSecretAccessKey(create rest.Handler) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		if c.IsDryRun {
			return create(s, c)
		}
		seed, err := auth.StorageKeySeed(s.Store, s.Sealer)(c.Ctx)
		if err != nil {
			return rest.Answer{}, err
		}
		a, err := create(s, c)
		if err != nil || a.Replayed {
			return a, err
		}
		var body struct {
			ResourceID string          `json:"resource_id"`
			JobID      string          `json:"job_id"`
			Resource   v1.Resource     `json:"resource"`
			Job        json.RawMessage `json:"job"`
		}
		if err := json.Unmarshal(a.Raw, &body); err != nil {
			return rest.Answer{}, err
		}
		body.Resource.Fields["secret_access_key"] = objectstore.SecretAccessKey(seed, body.ResourceID).Reveal()
		a.Raw, err = json.Marshal(body)
		return a, err
	}
}
