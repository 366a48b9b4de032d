// Package routes serves the list of regions, the operators' changes to it, and the messages of other regions.
package routes

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/regions"
)

// Area returns what the service adds to the API.
func Area(s *rest.Server) rest.Area {
	answer := func(ctx context.Context, credential string, body io.Reader) []byte {
		return serviceOf(s).Answer(ctx, credential, body)
	}
	return rest.Area{Routes: routes(), Endpoints: map[string]rest.Endpoint{regions.Path: answer}, Checks: []rest.Check{{Find: trouble}}}
}

// serviceOf also serves a program that embeds the API without the services. It then has no workers.
func serviceOf(s *rest.Server) *regions.Service {
	if service := kind.Instance[*regions.Service](s.Services); service != nil {
		return service
	}
	return &regions.Service{Store: s.Store, Sealer: s.Sealer, Kinds: s.Kinds, Clock: s.Clock, IDs: s.IDs, Log: s.Log, Client: &http.Client{}}
}

func routes() []rest.Route {
	change := func(id, method, path, cli, summary string, body, answer any, handle rest.Handler) rest.Route {
		r := rest.OpsRoute("ops.regions."+id, method, path, auth.RegionWrite, "region "+cli, summary, body, answer, guarded(handle))
		r.ExtraTime = 10 * time.Second // Another region may take its time to fail.
		if answer != nil {
			r.Status = http.StatusOK
		}
		return r
	}
	invite := change("invite", "POST", "/region-invitations", "invite", "Create a single-use token with which an installation joins the cloud",
		v1.InviteRegion{}, v1.RegionInvitation{}, inviteRegion)
	invite.Status = http.StatusCreated
	join := change("join", "POST", "/region/join", "join", "Make this installation a region of a cloud",
		v1.JoinRegion{}, v1.RegionJoinPlan{}, joinCloud)
	join.ExtraTime, join.TakesSecrets = 4*time.Minute, true
	promote := change("promote", "POST", "/region/promote", "promote", "Make this region the home region",
		v1.PromoteRegion{}, v1.Region{}, promoteRegion)
	promote.Observing, promote.BodyOptional = true, true
	leave := change("leave", "POST", "/region/leave", "leave", "Make this region a separate installation again",
		v1.LeaveRegion{}, nil, leaveCloud)
	leave.BodyOptional = true
	return []rest.Route{
		{
			ID:      "regions.list",
			Method:  "GET",
			Path:    "/v1/regions",
			Action:  auth.WhoAmI,
			CLI:     "region list",
			Summary: "List the regions with their endpoints, health and replication lag",
			Answer:  v1.Page[v1.Region]{},
			Handle:  listRegions,
		},
		{
			ID:      "regions.get",
			Method:  "GET",
			Path:    "/v1/regions/{region}",
			Action:  auth.WhoAmI,
			CLI:     "region get",
			Summary: "Get a region",
			Answer:  v1.Region{},
			Handle:  getRegion,
		},
		change("init", "POST", "/region/init", "init", "Make this installation the home region of a new cloud",
			v1.InitRegion{}, v1.Region{}, initCloud),
		invite, join, promote, leave,
		change("put", "PUT", "/regions/{region}", "update", "Change the addresses of a region", v1.RegionAddresses{}, v1.Region{}, moveRegion),
		change("delete", "DELETE", "/regions/{region}", "delete", "Remove a region from the cloud", nil, nil, removeRegion),
		rest.OpsRoute("ops.regions.discarded", "GET", "/region/discarded", auth.BindingRead, "region discarded",
			"List the changes of identities that a promotion has undone", nil, v1.DiscardedChanges{}, listDiscarded),
		change("acknowledge", "DELETE", "/region/discarded", "discarded", "Clear the list of discarded changes", nil, nil, clearDiscarded),
	}
}
