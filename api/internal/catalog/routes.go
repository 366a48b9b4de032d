package catalog

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
)

func opsZoneRoutes() []rest.Route {
	return []rest.Route{
		rest.OpsRoute("ops.zones.list", "GET", "/zones", auth.OpsZoneRead, "zone list", "List zones with their clusters", nil,
			v1.Page[v1.OpsZone]{}, opsListZones),
		rest.OpsRoute("ops.zones.create", "POST", "/zones", auth.ZoneWrite, "zone create", "Create a zone", v1.PutZone{},
			v1.OpsZone{}, createZone),
		rest.OpsRoute("ops.zones.get", "GET", "/zones/{zone}", auth.OpsZoneRead, "zone get", "Show a zone", nil, v1.OpsZone{}, opsGetZone),
		rest.OpsRoute("ops.zones.put", "PUT", "/zones/{zone}", auth.ZoneWrite, "zone update", "Replace a zone's name, region and clusters",
			v1.PutZone{}, v1.OpsZone{}, putZone),
		rest.OpsRoute("ops.zones.delete", "DELETE", "/zones/{zone}", auth.ZoneWrite, "zone delete", "Delete a zone that has no VMs", nil, nil,
			deleteZone),
	}
}

func opsFlavorRoutes() []rest.Route {
	return []rest.Route{
		rest.OpsRoute("ops.flavors.list", "GET", "/flavors", auth.OpsFlavorRead, "flavor list", "List flavors", nil,
			v1.Page[v1.Flavor]{}, opsListFlavors),
		rest.OpsRoute("ops.flavors.create", "POST", "/flavors", auth.FlavorWrite, "flavor create", "Create a flavor", v1.CreateFlavor{},
			v1.Flavor{}, createFlavor),
		rest.OpsRoute("ops.flavors.get", "GET", "/flavors/{flavor}", auth.OpsFlavorRead, "flavor get", "Show a flavor", nil,
			v1.Flavor{}, getFlavor),
		rest.OpsRoute("ops.flavors.update", "PATCH", "/flavors/{flavor}", auth.FlavorWrite, "flavor update", "Retire or reactivate a flavor",
			v1.UpdateFlavor{}, v1.Flavor{}, updateFlavor),
		rest.OpsRoute("ops.flavors.delete", "DELETE", "/flavors/{flavor}", auth.FlavorWrite, "flavor delete",
			"Delete a flavor; existing VMs keep their size", nil, nil, deleteFlavor),
	}
}

func catalogRoutes() []rest.Route {
	return []rest.Route{
		rest.ReadRoute("flavors.list", "/flavors", auth.FlavorRead, "flavor list", "List flavors", v1.Page[v1.Flavor]{}, listFlavors),
		rest.ReadRoute("flavors.get", "/flavors/{flavor}", auth.FlavorRead, "flavor get", "Show a flavor", v1.Flavor{}, getFlavor),
		rest.ReadRoute("zones.list", "/zones", auth.ZoneRead, "zone list", "List zones with their capabilities", v1.Page[v1.Zone]{}, listZones),
		rest.ReadRoute("zones.get", "/zones/{zone}", auth.ZoneRead, "zone get", "Show a zone", v1.Zone{}, getZone),
	}
}

func capacityRoutes() []rest.Route {
	capacity := rest.OpsRoute("ops.zones.capacity", "GET", "/zones/{zone}/capacity/{flavor}", auth.OpsZoneRead, "zone capacity",
		"Show how many more VMs of a flavor fit in a zone", nil, v1.ZoneCapacity{}, zoneCapacity)
	capacity.Query = []rest.Param{{Name: "image", Type: "string",
		Doc: "Name or ID of an image. Only clusters that have the image are counted"},
		{Name: "count", Type: "integer", Doc: "Number of VMs to check for, from 1 to 10000. Defaults to 1000"}}
	return []rest.Route{capacity}
}
