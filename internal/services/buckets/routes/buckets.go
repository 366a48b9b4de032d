package api

import (
	"encoding/json"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	bucketkinds "github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// withBucketRoutes adds what buckets and storage keys have in addition to the routes of every kind.
func withBucketRoutes(routes []Route, registry kind.Registry) []Route {
	k, isRegistered := registry.Named(bucketkinds.KindBucket)
	if !isRegistered {
		return routes
	}
	for i := range routes {
		switch r := &routes[i]; r.ID {
		case "buckets.delete":
			r.Query = append(r.Query, Param{Name: "force", Type: "boolean", Doc: "Also delete all objects, old versions and unfinished uploads"})
		case "storage_keys.create":
			r.handle = withSecretAccessKey(r.handle)
		}
	}
	routes = append(routes, collection{k}.bucketOrphanRoutes()...)
	return append(routes, Route{ID: "buckets.usage", Method: "GET", Path: tenantPath + "/buckets/{bucket}/usage", Action: auth.Action(k.Action("read")),
		Scope: hcp.ScopeTenant, CLI: "bucket usage", Summary: "Show how many bytes and objects a bucket holds", Answer: v1.BucketUsage{},
		noun: k.Noun, handle: collection{k}.bucketUsage})
}

func (k collection) bucketUsage(s *Server, c *call) (answer, error) {
	r, err := k.find(s, c)
	if err != nil {
		return answer{}, err
	}
	b, err := kind.Decode[bucketkinds.Spec, bucketkinds.Status](r)
	if err != nil {
		return answer{}, err
	}
	u, err := bucketkinds.Contents{Providers: s.Setup.Registry}.Usage(c.ctx, b)
	return okOrError(v1.BucketUsage{Name: b.Name, Bytes: u.Bytes, Objects: u.Objects, QuotaBytes: b.Spec.QuotaBytes(), Empty: u.IsEmpty}, err)
}

// withSecretAccessKey adds the secret to the response after that has been stored, so that a replay does not have it.
func withSecretAccessKey(create func(*Server, *call) (answer, error)) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		if c.isDryRun {
			return create(s, c)
		}
		seed, err := auth.StorageKeySeed(s.Store, s.Sealer)(c.ctx)
		if err != nil {
			return answer{}, err
		}
		a, err := create(s, c)
		if err != nil || a.replayed {
			return a, err
		}
		var body struct {
			ResourceID string          `json:"resource_id"`
			JobID      string          `json:"job_id"`
			Resource   v1.Resource     `json:"resource"`
			Job        json.RawMessage `json:"job"`
		}
		if err := json.Unmarshal(a.raw, &body); err != nil {
			return answer{}, err
		}
		body.Resource.Fields["secret_access_key"] = objectstore.SecretAccessKey(seed, body.ResourceID).Reveal()
		a.raw, err = json.Marshal(body)
		return a, err
	}
}
