package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
)

// withheldRoutes are about the permissions that a restored store has and the providers do not.
func withheldRoutes() []Route {
	page := v1.Page[v1.Withheld]{}
	list := opsRoute("ops.system.withheld", "GET", "/system/withheld", auth.ProviderRead, "system withheld",
		"List the permissions that HCP withholds after a restore", nil, page, (*Server).listWithheld)
	apply := opsRoute("ops.system.apply_withheld", "POST", "/system/withheld/apply", auth.SystemResume, "system apply-withheld",
		"Apply permissions that HCP withholds after a restore", v1.ApplyWithheld{}, page, (*Server).applyWithheld)
	apply.Status = http.StatusOK
	return []Route{list, apply}
}

func withheldView(w netsync.Withheld) v1.Withheld {
	return v1.Withheld{ID: w.ID, Kind: w.Kind, Name: w.Name, Project: w.Project, Permissions: w.Permissions, Since: w.Since}
}

func (s *Server) listWithheld(c *call) (answer, error) {
	found, err := netsync.ListWithheld(c.ctx, s.Store, 0)
	if err != nil {
		return answer{}, err
	}
	return all(found, withheldView)
}

func (s *Server) applyWithheld(c *call) (answer, error) {
	var in v1.ApplyWithheld
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	found, err := netsync.ListWithheld(c.ctx, s.Store, 0)
	if err != nil {
		return answer{}, err
	}
	if found, err = selectWithheld(found, in); err != nil {
		return answer{}, err
	}
	ch, page := change{subject: hcp.LRNOf("system", "withheld"), status: http.StatusOK}, v1.Page[v1.Withheld]{Items: []v1.Withheld{}}
	if ch.records, err = netsync.Release(c.ctx, s.Store, found); err != nil {
		return answer{}, err
	}
	for _, w := range found {
		page.Items = append(page.Items, withheldView(w))
		ch.also = append(ch.also, hcp.Event{Type: hcp.EventResourceUpdated, Subject: w.LRN, Org: w.Org, Project: w.Project,
			Data: hcp.EventData{Name: w.Name}})
	}
	ch.body = page
	return s.commit(c, ch)
}

func selectWithheld(found []netsync.Withheld, in v1.ApplyWithheld) ([]netsync.Withheld, error) {
	if in.All == (len(in.Resources) > 0) {
		return nil, badField("/resources", "invalid_selection", "set either resources or all")
	}
	for i, id := range in.Resources {
		if !slices.ContainsFunc(found, func(w netsync.Withheld) bool { return w.ID == id }) {
			return nil, badField(fmt.Sprint("/resources/", i), "not_withheld",
				"no resource with this ID has withheld permissions; hcpctl system withheld lists the IDs")
		}
	}
	return slices.DeleteFunc(found, func(w netsync.Withheld) bool { return !in.All && !slices.Contains(in.Resources, w.ID) }), nil
}

func (s *Server) withheldTrouble(ctx context.Context) ([]v1.Attention, error) {
	found, err := netsync.ListWithheld(ctx, s.Store, mostLooks)
	if len(found) == 0 {
		return nil, err
	}
	first := found[0]
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "permissions_withheld", Subject: first.ID, Since: &first.Since, Count: len(found),
		Message: fmt.Sprintf("%s permissions that may have been revoked after the restored backup, such as %s %s: %s",
			several(len(found), "resource has withheld", "resources have withheld"), first.Kind, first.Name, first.Permissions[0]),
		Hint: "list them with hcpctl system withheld; have the owners remove them, or run hcpctl system apply-withheld",
	}}, nil
}

// explainWithheld adds a resource's withheld permissions to its explanation.
func explainWithheld(x *hcp.Explanation, w netsync.Withheld, noun string) {
	if len(w.Permissions) == 0 {
		return
	}
	x.Summary += "; some of its permissions are withheld"
	x.Conditions = append(x.Conditions, hcp.Condition{Type: "permissions_withheld", Reason: "database_restored", Since: w.Since,
		Message: "HCP's database was restored from a backup, and these may have been revoked since: " + strings.Join(w.Permissions, "; ")})
	x.MayDo = append(x.MayDo, "remove the permissions from the "+noun+", and add those again that you still want",
		hcp.AsOperator+"apply the withheld permissions")
}
