package cli

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// offered is one capability as a line of a table.
type offered struct {
	Capability hcp.Capability `json:"capability"`
	hcp.CapabilityState
}

var offeredListing = listing[offered]{
	noun: "capabilities", name: func(o offered) string { return string(o.Capability) },
	columns: []column[offered]{
		{head: "CAPABILITY", keep: true, cell: func(_ *app, o offered) string { return string(o.Capability) }},
		{head: "SUPPORTED", state: true, cell: func(_ *app, o offered) string { return yesNo(o.Supported) }},
		{head: "REASON", cell: func(_ *app, o offered) string { return o.Reason }},
	},
}

func (a *app) zoneCapabilities() *cobra.Command {
	cmd := &cobra.Command{
		Use: "capabilities ZONE", Short: "Show which VM features a zone supports, and why others are unavailable", Args: a.wantArgs(1, 1, "zone"),
		Example: examples(example{"Show the capabilities of a zone", "zone capabilities local"},
			example{"Show the capabilities for VMs of one image", "zone capabilities local --image debian"}),
		ValidArgsFunction: a.completeOne(a.zoneNames),
	}
	image := cmd.Flags().String("image", "", "consider only clusters that can run this image")
	a.completeFlag(cmd, "image", a.imageNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.project()
		if err != nil {
			return err
		}
		zone, err := p.GetZone(cmd.Context(), args[0])
		if err != nil {
			return a.about("zone", args[0], "capabilities").failed(err)
		}
		caps := zone.Capabilities
		if *image != "" {
			i, err := p.GetImage(cmd.Context(), *image)
			if err != nil {
				return a.about("image", *image, "get").failed(err)
			}
			at := slices.IndexFunc(i.InZones, func(z v1.ImageZone) bool { return z.Zone == zone.Name })
			if at >= 0 {
				caps = i.InZones[at].Capabilities
				if in := i.InZones[at]; !in.Available {
					a.note("Zone %s cannot currently run VMs from image %s: %s.", zone.Name, i.Name, in.Detail)
				}
			}
		}
		var lines []offered
		for _, k := range slices.Sorted(maps.Keys(caps)) {
			lines = append(lines, offered{k, caps[k]})
		}
		return showMany(a, offeredListing, lines)
	}
	return cmd
}
