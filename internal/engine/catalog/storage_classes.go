package catalog

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// StorageClasses returns the sorted storage classes that at least one of the candidates has.
func StorageClasses(candidates []hcp.Candidate, clusters map[hcp.ClusterID]hcp.Cluster) []string {
	all := map[string]string{}
	for _, c := range candidates {
		maps.Copy(all, clusters[c.Cluster].StorageClasses())
	}
	return slices.Sorted(maps.Keys(all))
}
