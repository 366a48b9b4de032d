package netsync

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// addPart adds a new resource to an object without reading the object's other parts, and reports whether that was
// enough. It declines while the whole object is being synced, which would have to start over. The caller joins that sync.
func (s *Syncer) addPart(ctx context.Context, id, part string) (isDone bool, err error) {
	from := s.sourceOf(id)
	if from.Want == nil || s.merger.isBusy(id) {
		return false, nil
	}
	provider, err := s.Providers.Use(ctx, from.model.Service)
	adder, adds := provider.(backend.Adder)
	if !adds {
		return false, err
	}
	reviewed, err := s.reviewObject(ctx, from, id)
	if err != nil {
		return false, err
	}
	return adder.Add(ctx, id, func(ctx context.Context) (backend.Object, error) {
		v, err := s.withholding(ctx, reviewed, from.model.Service)
		if err != nil {
			return nil, err
		}
		o, err := derive(ctx, func() Reader { return cachingReader(s.Store).withOnlyReferrer(part) }, from, id)
		return v.apply(o), err
	})
}

// onlyReferrer is a store in which one resource is all that refers to any other.
type onlyReferrer struct {
	cache
	id string
}

func (r Reader) withOnlyReferrer(id string) Reader {
	if c, isCache := r.Store.(cache); isCache {
		return Reader{onlyReferrer{c, id}}
	}
	return r
}

func (o onlyReferrer) ReferringResources(ctx context.Context, project hcp.ProjectID, _ string,
	_ persistence.Page,
) ([]resource.Resource, error) {
	st, err := o.LoadResource(ctx, o.id)
	if err != nil || st.Resource.Project != project {
		return nil, err
	}
	return []resource.Resource{st.Resource}, nil
}
