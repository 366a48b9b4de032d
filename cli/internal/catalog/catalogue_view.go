package catalog

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

var flavorListing = command.Listing[v1.Flavor]{
	Noun: "flavors", Name: func(f v1.Flavor) string { return f.Name },
	Columns: []command.Column[v1.Flavor]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, f v1.Flavor) string { return f.Name }},
		{Head: "VCPUS", Right: true, Cell: func(_ *command.App, f v1.Flavor) string { return strconv.Itoa(f.VCPUs) }},
		{Head: "MEMORY", Right: true, Cell: func(_ *command.App, f v1.Flavor) string { return strconv.Itoa(f.MemoryMiB) + " MiB" }},
		{Head: "DISK", Right: true, Cell: func(_ *command.App, f v1.Flavor) string { return strconv.Itoa(f.DiskGiB) + " GiB" }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, f v1.Flavor) string {
			if f.Retired {
				return "retired"
			}
			return "active"
		}},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, f v1.Flavor) string { return string(f.ID) }},
		{Head: "GPUS", Cell: func(_ *command.App, f v1.Flavor) string { return command.GPUText(f.GPUs, f.GPUPool) }},
		{Head: "CREATED", IsWide: true, Cell: func(_ *command.App, f v1.Flavor) string { return display.OrDash(display.RFC3339(f.CreatedAt)) }},
	},
}

var zoneListing = command.Listing[v1.Zone]{
	Noun: "zones", Name: func(z v1.Zone) string { return z.Name },
	Columns: []command.Column[v1.Zone]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, z v1.Zone) string { return z.Name }},
		{Head: "REGION", Cell: func(_ *command.App, z v1.Zone) string { return z.Region }},
		{Head: "AVAILABLE", State: true, Cell: func(_ *command.App, z v1.Zone) string { return display.YesNo(z.Available) }},
		{Head: "STORAGE CLASSES", Cell: func(_ *command.App, z v1.Zone) string { return strings.Join(z.StorageClasses, ",") }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, z v1.Zone) string { return string(z.ID) }},
		{Head: "CAPABILITIES", IsWide: true, Cell: func(_ *command.App, z v1.Zone) string { return capabilityText(z.Capabilities) }},
	},
}

func capabilityText(c hcp.Capabilities) string {
	var can []string
	for _, k := range slices.Sorted(maps.Keys(c)) {
		if c.Has(k) {
			can = append(can, string(k))
		}
	}
	return strings.Join(can, ",")
}

var opsZoneListing = command.Listing[v1.OpsZone]{
	Noun: "zones", Name: func(z v1.OpsZone) string { return z.Name },
	Columns: []command.Column[v1.OpsZone]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, z v1.OpsZone) string { return z.Name }},
		{Head: "REGION", Cell: func(_ *command.App, z v1.OpsZone) string { return z.Region }},
		{Head: "CLUSTERS", Right: true, Cell: func(_ *command.App, z v1.OpsZone) string { return strconv.Itoa(len(z.Members)) }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, z v1.OpsZone) string { return a.When(z.CreatedAt) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, z v1.OpsZone) string { return string(z.ID) }},
		{Head: "MEMBERS", IsWide: true, Keep: true, Cell: func(a *command.App, z v1.OpsZone) string { return memberText(a, z.Members) }},
	},
}

// memberText writes members as `zone create --cluster` takes them.
func memberText(a *command.App, members []hcp.ZoneCluster) string {
	var parts []string
	for _, m := range members {
		text := a.NameOf(string(m.Cluster))
		if m.Pool != "" {
			text += ":" + m.Pool
		}
		if m.Weight != 0 {
			text += "=" + strconv.Itoa(m.Weight)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ",")
}
