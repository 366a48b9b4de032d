package system

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/rest"
)

const imageFileUnavailable = "image_file_unavailable"

// imageFileTrouble warns of image files that the loss of one node or zone would make unavailable, or already has.
func (sys *system) imageFileTrouble(ctx context.Context, s *rest.Server) ([]v1.Attention, error) {
	rows, err := s.Catalog.Images.List(ctx)
	if err != nil {
		return nil, err
	}
	images := make([]hcp.Image, len(rows))
	for at, r := range rows {
		images[at] = r.Value
	}
	warnings := sys.imageFileWarnings(images)
	if engine(s) != engineShared { // A second copy is not possible.
		warnings = slices.DeleteFunc(warnings, func(a v1.Attention) bool { return a.Reason != imageFileUnavailable })
	}
	return warnings, nil
}

// imageFileWarnings has one warning for all images with the same problem and cause, because one node holds many.
func (sys *system) imageFileWarnings(images []hcp.Image) (list []v1.Attention) {
	running := imagereplica.Running(sys.members)
	names := map[v1.Attention][]string{}
	for _, i := range images {
		if !i.File.IsWhole() {
			continue
		}
		warning := v1.Attention{
			Severity: v1.HealthWarning,
			Hint:     "start the node or correct the cause, and HCP copies the file; hcpctl image get -o yaml shows its nodes",
		}
		switch holders := running.Holders(i.File); {
		case len(holders) == 0:
			warning.Reason, warning.Message = imageFileUnavailable, "is on no running node"
			warning.Hint = "start a node that has the file, restore it into images.dir on any node, or import a new version"
		case len(holders) == 1 && len(sys.members) > 1:
			warning.Reason, warning.Message = "image_file_not_replicated", "is only on node "+holders[0].Name
		case len(running.Candidates(i)) > 0:
			warning.Reason, warning.Message = "image_file_in_one_zone", "has all its copies in one zone"
		default:
			continue
		}
		warning.Message += ": " + sys.imageFileCause(i.File, running)
		if names[warning] == nil {
			list = append(list, warning)
		}
		names[warning] = append(names[warning], imageName(i))
	}
	for at, warning := range list {
		all := names[warning]
		subject := "image " + all[0]
		if len(all) > 1 {
			subject = fmt.Sprintf("each of %d images, such as %s,", len(all), strings.Join(all[:min(len(all), 3)], ", "))
		}
		list[at].Count, list[at].Message = len(all), "the file of "+subject+" "+warning.Message
	}
	return list
}

// imageName is how an operator addresses the image.
func imageName(i hcp.Image) string {
	if i.Owner != nil {
		return string(i.ID)
	}
	return i.VersionedName()
}

func (sys *system) imageFileCause(f *hcp.ImageFile, running imagereplica.Nodes) string {
	var causes []string
	for _, node := range imagereplica.Holders(f) {
		if !running.Has(node) {
			causes = append(causes, "node "+node+" is down")
		}
	}
	for _, node := range slices.Sorted(maps.Keys(f.NodeErrors)) {
		causes = append(causes, "on node "+node+", "+f.NodeErrors[node])
	}
	switch {
	case len(causes) > 0:
		return strings.Join(causes, "; ")
	case len(running) == 1:
		return "no other node is running"
	case !sys.installation.FormatEnabled(hcp.FormatImageReplicas):
		return fmt.Sprintf("the data format %s is not enabled yet", hcp.FormatImageReplicas)
	}
	return "another node has yet to finish its copy"
}
