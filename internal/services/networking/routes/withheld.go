package routes

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
)

// withheldRoutes are about the permissions that a restored store has and the providers do not.
func withheldRoutes() []rest.Route {
	page := v1.Page[v1.Withheld]{}
	list := rest.OpsRoute("ops.system.withheld", "GET", "/system/withheld", auth.ProviderRead, "system withheld",
		"List the permissions that HCP withholds after a restore", nil, page, listWithheld)
	apply := rest.OpsRoute("ops.system.apply_withheld", "POST", "/system/withheld/apply", auth.SystemResume, "system apply-withheld",
		"Apply permissions that HCP withholds after a restore", v1.ApplyWithheld{}, page, applyWithheld)
	apply.Status = http.StatusOK
	return []rest.Route{list, apply}
}

func withheldView(w netsync.Withheld) v1.Withheld {
	return v1.Withheld{ID: w.ID, Kind: w.Kind, Name: w.Name, Project: w.Project, Permissions: w.Permissions, Since: w.Since}
}

func listWithheld(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	found, _, err := allWithheld(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(found, withheldView)
}

func applyWithheld(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.ApplyWithheld
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	found, access, err := allWithheld(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	if found, err = selectWithheld(found, in); err != nil {
		return rest.Answer{}, err
	}
	ch, page := rest.Change{Subject: hcp.LRNOf("system", "withheld"), Status: http.StatusOK}, v1.Page[v1.Withheld]{Items: []v1.Withheld{}}
	if ch.Records, err = netsync.Release(c.Ctx, s.Store, found); err != nil {
		return rest.Answer{}, err
	}
	granted, err := access.release(c, found)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = true // One record lists all that is withheld.
	ch.Records = append(ch.Records, granted...)
	for _, w := range found {
		page.Items = append(page.Items, withheldView(w))
		ch.Also = append(ch.Also, hcp.Event{Type: hcp.EventResourceUpdated, Subject: w.LRN, Org: w.Org, Project: w.Project,
			Data: hcp.EventData{Name: w.Name}})
	}
	ch.Body = page
	defer s.Access.Forget()
	return s.Commit(c, ch)
}

func selectWithheld(found []netsync.Withheld, in v1.ApplyWithheld) ([]netsync.Withheld, error) {
	if in.All == (len(in.Resources) > 0) {
		return nil, rest.BadField("/resources", "invalid_selection", "set either resources or all")
	}
	for i, id := range in.Resources {
		if !slices.ContainsFunc(found, func(w netsync.Withheld) bool { return w.ID == id }) {
			return nil, rest.BadField(fmt.Sprint("/resources/", i), "not_withheld",
				"no resource with this ID has withheld permissions; hcpctl system withheld lists the IDs")
		}
	}
	return slices.DeleteFunc(found, func(w netsync.Withheld) bool { return !in.All && !slices.Contains(in.Resources, w.ID) }), nil
}

func withheldTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	found, err := netsync.ListWithheld(ctx, s.Store, rest.MostLooks)
	if len(found) == 0 {
		return nil, err
	}
	first := found[0]
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "permissions_withheld", Subject: first.ID, Since: &first.Since, Count: len(found),
		Message: fmt.Sprintf("%s permissions that may have been revoked after the restored backup, such as %s %s: %s",
			rest.Several(len(found), "resource has withheld", "resources have withheld"), first.Kind, first.Name, first.Permissions[0]),
		Hint: "list them with hcpctl system withheld; have the owners remove them, or run hcpctl system apply-withheld",
	}}, nil
}
