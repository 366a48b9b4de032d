package api

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/internal/canonical"
)

// refuseDuplicateCluster keeps a cluster from being registered twice, which would count its capacity
// twice. before is the stored registration, or zero; duplicates that it already had stay editable.
func (s *Server) refuseDuplicateCluster(c *call, before, after hcp.Cluster, unchecked bool) error {
	if unchecked {
		return nil
	}
	states, err := s.Store.ListClusters(c.ctx)
	for _, st := range states {
		other := st.Cluster
		isOther := other.ID != after.ID && other.Name != after.Name // the store reports a name that is taken
		if isOther && canonical.SameCluster(after, other) && !canonical.SameCluster(before, other) {
			return hcp.Errorf(hcp.CodeConflict, "duplicate_cluster", "this endpoint is already registered as cluster %q", other.Name).
				WithHint("use that cluster; to register the endpoint twice, which counts its capacity twice, set unchecked")
		}
	}
	return err
}

// repeatsMember reports whether a zone lists the same cluster twice with the same pool and labels.
func repeatsMember(members []hcp.ZoneCluster) bool {
	for i, m := range members {
		if slices.ContainsFunc(members[:i], func(o hcp.ZoneCluster) bool {
			return o.Cluster == m.Cluster && o.Pool == m.Pool && maps.Equal(o.Labels, m.Labels)
		}) {
			return true
		}
	}
	return false
}
