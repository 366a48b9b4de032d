package catalog

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// offered is one capability as a line of a table.
type offered struct {
	Capability hcp.Capability `json:"capability"`
	hcp.CapabilityState
}

var offeredListing = command.Listing[offered]{
	Noun: "capabilities", Name: func(o offered) string { return string(o.Capability) },
	Columns: []command.Column[offered]{
		{Head: "CAPABILITY", Keep: true, Cell: func(_ *command.App, o offered) string { return string(o.Capability) }},
		{Head: "SUPPORTED", State: true, Cell: func(_ *command.App, o offered) string { return display.YesNo(o.Supported) }},
		{Head: "REASON", Cell: func(_ *command.App, o offered) string { return o.Reason }},
	},
}

func zoneCapabilities(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "capabilities ZONE", Short: "Show which VM features a zone supports, and why others are unavailable", Args: a.WantArgs(1, 1, "zone"),
		Example: command.Examples(command.Example("Show the capabilities of a zone", "zone capabilities local"),
			command.Example("Show the capabilities for VMs of one image", "zone capabilities local --image debian")),
		ValidArgsFunction: a.CompleteOne(a.ZoneNames),
	}
	image := cmd.Flags().String("image", "", "consider only clusters that can run this image")
	a.CompleteFlag(cmd, "image", a.ImageNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		zone, err := p.GetZone(cmd.Context(), args[0])
		if err != nil {
			return a.About("zone", args[0], "capabilities").Failed(err)
		}
		caps := zone.Capabilities
		if *image != "" {
			i, err := p.GetImage(cmd.Context(), *image)
			if err != nil {
				return a.About("image", *image, "get").Failed(err)
			}
			at := slices.IndexFunc(i.InZones, func(z v1.ImageZone) bool { return z.Zone == zone.Name })
			if at >= 0 {
				caps = i.InZones[at].Capabilities
				if in := i.InZones[at]; !in.Available {
					a.Note("Zone %s cannot currently run VMs from image %s: %s.", zone.Name, i.Name, in.Detail)
				}
			}
		}
		var lines []offered
		for _, k := range slices.Sorted(maps.Keys(caps)) {
			lines = append(lines, offered{k, caps[k]})
		}
		return command.ShowMany(a, offeredListing, lines)
	}
	return cmd
}
