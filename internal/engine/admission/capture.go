package admission

import (
	"context"
	"strings"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxProjectImages bounds the records that every node reads once a second. Concurrent requests can exceed it slightly.
const maxProjectImages = 50

// CaptureVM admits a request to capture a VM's boot disk. The commit that accepts it decides about the name and the quota.
func (s *Service) CaptureVM(ctx context.Context, a *Attempt, vm hcp.VM, in v1.CaptureVM) (hcp.Answer, error) {
	name := norm.NFC.String(in.Name)
	if err := s.checkCapture(ctx, a.In, name); err != nil {
		return s.replayOr(ctx, a.Request, err)
	}
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbCapture, Cluster: vm.Cluster, VM: vm.ID, Capture: &hcp.CaptureVM{Name: name}})
}

func (s *Service) checkCapture(ctx context.Context, project hcp.Project, name string) error {
	if err := hcp.CheckName(name); err != nil {
		return err
	}
	if strings.Contains(name, "@") {
		return hcp.InvalidField("/name", "invalid_name", "the name of an image must not contain @, which selects a version")
	}
	if err := s.requireFormat(ctx, hcp.FormatVMCopies, "VMs cannot be captured"); err != nil {
		return err
	}
	// Only images that the project can see are in the way, so the refusal reveals nothing.
	if _, err := s.Catalog.VisibleImage(ctx, project, name); err == nil {
		return hcp.Errorf(hcp.CodeConflict, "name_taken", "an image named %q already exists", name).WithHint("choose another name")
	} else if !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	own, err := s.Catalog.OwnImages(ctx, project.ID)
	if len(own) >= maxProjectImages {
		return hcp.Errorf(hcp.CodeConflict, "too_many_images", "a project can have at most %d images", maxProjectImages).WithHint("delete an image first")
	}
	return err
}
