package orphans

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// forgetOrphans refuses the record of anything that may still exist, because that record keeps its addresses reserved.
func forgetOrphans(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.ForgetOrphans
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	if err := c.AlsoNeeds("discarding a tenant's records", auth.ProjectWrite); err != nil {
		return rest.Answer{}, err
	}
	v, err := takeSurvey(s, c)
	if err == nil {
		err = v.checkNamed(in.IDs)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	if len(v.uncompared) > 0 {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "not_compared", "the orphans of %s are unknown", strings.Join(v.uncompared, ", ")).
			WithHint("repeat the request once hcpctl system orphans succeeds")
	}
	parents := map[string]string{}
	for _, o := range v.all {
		parents[o.ID] = o.Parent
	}
	neededBy := map[string]string{}
	for _, o := range v.all {
		for _, need := range o.Needs() {
			if !isOrBelongsTo(o.ID, in.IDs, parents) {
				neededBy[need.ID] = o.ID
			}
		}
	}
	var discard persistence.Commit
	out := v1.Page[v1.ProviderOrphan]{Items: []v1.ProviderOrphan{}}
	for _, o := range v.all {
		if !isOrBelongsTo(o.ID, in.IDs, parents) {
			continue
		}
		if err := checkUnused(s, c, o, neededBy[o.ID]); err != nil {
			return rest.Answer{}, err
		}
		if err := recovery.Discard(c.Ctx, s.Store, *o.Lost, &discard); err != nil {
			return rest.Answer{}, err
		}
		out.Items = append(out.Items, v.view(o))
	}
	return s.Commit(c, rest.Change{Records: discard.Records, Addresses: discard.Addresses, Secrets: discard.Secrets,
		HeldClaims: discard.HeldClaims, Subject: hcp.LRNOf("system", "orphans"), Status: http.StatusOK, Body: out})
}

// checkUnused is given the ID of an orphan that needs this one and is kept, if there is one.
func checkUnused(s *rest.Server, c *rest.Call, o orphan.Orphan, neededBy string) error {
	switch {
	case o.Found != nil:
		return hcp.Errorf(hcp.CodeConflict, "still_exists", "%s still has %s", o.Found.Provider, o.ID).
			WithHint("adopt it and delete it, or delete it at the provider")
	case neededBy != "":
		return hcp.Errorf(hcp.CodeConflict, "in_use", "the orphan %s needs %s", neededBy, o.ID).WithHint("adopt both, or forget both")
	case o.Lost.Resource == nil:
		return nil
	}
	var parts []orphan.Object
	for _, part := range o.Lost.Resource.Parts {
		parts = append(parts, orphan.Object{ID: part.ID})
	}
	unknown, err := orphan.Unknown(c.Ctx, s.Store, parts)
	if err == nil && len(unknown) < len(parts) {
		return hcp.Errorf(hcp.CodeConflict, "in_use", "some parts of %s have been adopted", o.ID).WithHint("adopt it, and then delete it")
	}
	return err
}

func isOrBelongsTo(id string, named []string, parents map[string]string) bool {
	return id != "" && (slices.Contains(named, id) || isOrBelongsTo(parents[id], named, parents))
}
