package system

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func rootRoutes() []rest.Route {
	return []rest.Route{
		{
			ID:      "version",
			Method:  "GET",
			Path:    "/v1/version",
			Action:  auth.Public,
			CLI:     "version",
			Summary: "Show the server version",
			Answer:  v1.Version{},
			Handle:  version,
		},
		{
			ID:      "openapi",
			Method:  "GET",
			Path:    "/openapi.json",
			Action:  auth.Public,
			CLI:     "version",
			Summary: "Get the OpenAPI document",
			Answer:  map[string]any{},
			Handle:  document,
		},
		{
			ID:      "whoami",
			Method:  "GET",
			Path:    "/v1/whoami",
			Action:  auth.WhoAmI,
			CLI:     "whoami",
			Summary: "Show the caller's identity and roles",
			Answer:  v1.WhoAmI{},
			Handle:  whoami,
		},
	}
}

func (s *Handlers) systemRoutes() []rest.Route {
	resume := rest.OpsRoute("ops.system.resume", "POST", "/system/resume", auth.SystemResume, "system resume",
		"Leave observe mode and resume reconciliation", v1.Resume{}, v1.Resumed{}, resumeSystem)
	resume.Observing, resume.Status = true, 200
	freeze := rest.OpsRoute("ops.freezes.create", "POST", "/freezes", auth.FreezeWrite, "system freeze", "Freeze operations",
		v1.CreateFreeze{}, hcp.Freeze{}, createFreeze)
	unfreeze := rest.OpsRoute("ops.freezes.delete", "DELETE", "/freezes/{freeze}", auth.FreezeWrite, "system unfreeze",
		"Lift a freeze", nil, nil, deleteFreeze)
	freeze.Observing, unfreeze.Observing = true, true
	nodes := rest.OpsRoute("ops.system.nodes", "GET", "/system/nodes", auth.SystemRead, "system nodes",
		"List control plane nodes, sorted by name", nil, v1.Page[v1.Node]{}, listNodes)
	nodes.Query = rest.PageParams()
	return []rest.Route{
		rest.OpsRoute("ops.freezes.list", "GET", "/freezes", auth.SystemRead, "system freezes", "List active freezes", nil,
			v1.Page[hcp.Freeze]{}, listFreezes),
		rest.OpsRoute("ops.freezes.get", "GET", "/freezes/{freeze}", auth.SystemRead, "system freezes", "Show a freeze", nil,
			hcp.Freeze{}, getFreeze),
		freeze, unfreeze, resume,
		rest.OpsRoute("ops.system.status", "GET", "/system", auth.SystemRead, "system status", "Show control plane health and current problems",
			nil, v1.SystemStatus{}, rest.Bound(s.systemStatus)),
		nodes,
		rest.OpsRoute("ops.system.node", "GET", "/system/nodes/{node}", auth.SystemRead, "system nodes", "Show a control plane node",
			nil, v1.Node{}, getNode),
		rest.OpsRoute("ops.system.store", "GET", "/system/store", auth.SystemRead, "system store", "Show database size and retention", nil,
			v1.StoreSize{}, storeSize),
	}
}
