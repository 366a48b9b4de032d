package projects

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// quotaResources lists what a quota can limit: the resources of VMs, and then those of the registered kinds.
func quotaResources(s *rest.Server) []hcp.Resource {
	all := hcp.QuotaResources()
	for _, k := range s.Kinds {
		for _, r := range k.Quota {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}

// quotaView has a line for each of quotaResources. The store omits those of kinds while they are unused and unlimited.
func quotaView(s *rest.Server, u persistence.QuotaUse) v1.QuotaSubject {
	v := v1.QuotaSubject{Scope: u.Subject.Scope, ID: u.Subject.ID}
	for _, r := range quotaResources(s) {
		line := hcp.QuotaLine{Resource: r, Limit: hcp.NoLimit()}
		if i := slices.IndexFunc(u.Lines, func(l hcp.QuotaLine) bool { return l.Resource == r }); i >= 0 {
			line = u.Lines[i]
		}
		v.Lines = append(v.Lines, line)
	}
	if v.Scope == hcp.QuotaProject {
		v.DefaultLimits = map[hcp.Resource]int64{}
		for _, k := range s.Kinds.OfProjects() {
			if limit := admission.DefaultLimit(k); limit > 0 {
				v.DefaultLimits[k.Quota[0]] = limit
			}
		}
	}
	return v
}
