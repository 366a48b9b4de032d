package image

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

var imageListing = command.Listing[v1.Image]{
	Noun: "images", Name: command.ImageRef,
	Columns: []command.Column[v1.Image]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, i v1.Image) string { return command.ImageRef(i) }},
		{Head: "VERSION", Cell: func(_ *command.App, i v1.Image) string { return i.Version }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, i v1.Image) string { return string(i.State) }},
		{Head: "FIRMWARE", Cell: func(_ *command.App, i v1.Image) string { return string(i.Firmware) }},
		{Head: "ZONES", Cell: func(_ *command.App, i v1.Image) string { return strings.Join(i.Zones, ",") }},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, i v1.Image) string { return a.When(i.CreatedAt) }},
		{Head: "OS", IsWide: true, Cell: func(_ *command.App, i v1.Image) string { return string(i.OS) }},
		{Head: "MIN DISK", IsWide: true, Right: true, Cell: func(_ *command.App, i v1.Image) string {
			return strconv.Itoa(i.MinDiskGiB) + " GiB"
		}},
		{Head: "MIN MEMORY", IsWide: true, Right: true, Cell: func(_ *command.App, i v1.Image) string {
			return strconv.Itoa(i.MinMemoryMiB) + " MiB"
		}},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, i v1.Image) string { return string(i.ID) }},
		{Head: "SHA256", IsWide: true, Keep: true, Cell: func(_ *command.App, i v1.Image) string { return i.SHA256 }},
		{Head: "TYPE", IsWide: true, Cell: func(_ *command.App, i v1.Image) string { return imageType(i) }},
	},
}

var opsImageListing = func() command.Listing[v1.OpsImage] {
	l := command.MapListing(imageListing, func(i v1.OpsImage) v1.Image { return i.Image })
	// TYPE stays last, because scripts rely on the positions of the older columns.
	l.Columns = slices.Insert(l.Columns, len(l.Columns)-1,
		command.Column[v1.OpsImage]{Head: "CLUSTERS", IsWide: true, Cell: func(_ *command.App, i v1.OpsImage) string {
			var words []string
			for _, c := range i.Copies {
				word := cmp.Or(c.ClusterName, string(c.Cluster)) + " " + string(c.State)
				if c.State == hcp.CopyCopying {
					word += " " + strconv.Itoa(c.Progress) + " %"
				}
				words = append(words, word)
			}
			return strings.Join(words, ", ")
		}})
	return l
}()
