package resources

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func clusterID(ctx context.Context, s *session.Session, ref string) (string, error) {
	cluster, err := s.Ops().GetCluster(ctx, ref)
	return idOrRenamed(s, "cluster", ref, string(cluster.ID), err)
}

// byClusterID resolves the keys of a map attribute.
func byClusterID(ctx context.Context, s *session.Session, attribute any) (map[string]any, error) {
	entries, _ := attribute.(map[string]any)
	resolved := map[string]any{}
	for ref, value := range entries {
		id, err := clusterID(ctx, s, ref)
		if err != nil {
			return nil, err
		}
		resolved[id] = value
	}
	return resolved, nil
}

// clusterIndex holds the registered clusters. The state refers to them by name unless the configuration does otherwise.
type clusterIndex map[hcp.ClusterID]hcp.ClusterView

func indexClusters(ctx context.Context, s *session.Session) (clusterIndex, error) {
	page, err := s.Ops().ListClusters(ctx)
	index := clusterIndex{}
	for _, cluster := range page.Items {
		index[cluster.ID] = cluster
	}
	return index, err
}

// byName leaves out the entries of deleted clusters.
func (index clusterIndex) byName(entries map[hcp.ClusterID]string) map[string]string {
	named := map[string]string{}
	for id, value := range entries {
		if cluster, ok := index[id]; ok {
			named[cluster.Name] = value
		}
	}
	return named
}

// readWithClusters reads an object that refers to clusters by ID.
func readWithClusters[T any](get func(*client.Ops, context.Context, string) (T, error), convert func(clusterIndex, T) object.Values) object.ReadFunc {
	return func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
		item, err := get(s.Ops(), ctx, key.String("id"))
		if err != nil {
			return nil, err
		}
		index, err := indexClusters(ctx, s)
		return convert(index, item), err
	}
}

func listWithClusters[T any](list func(*client.Ops, context.Context) (v1.Page[T], error),
	convert func(clusterIndex, T) object.Values) func(context.Context, *session.Session) ([]object.Values, error) {
	return func(ctx context.Context, s *session.Session) ([]object.Values, error) {
		page, err := list(s.Ops(), ctx)
		if err != nil {
			return nil, err
		}
		index, err := indexClusters(ctx, s)
		return pageValues(page, func(item T) object.Values { return convert(index, item) }), err
	}
}
