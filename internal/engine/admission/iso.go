package admission

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// InsertISO admits a request to insert an ISO. It needs no format check, because no ISO can be imported before that
// format is enabled.
func (s *Service) InsertISO(ctx context.Context, a *Attempt, vm hcp.VM, in v1.InsertISO) (hcp.Answer, error) {
	found, err := s.Catalog.Image(ctx, a.In, in.Image)
	if err == nil && found.Value.Artefacts[vm.Cluster] == "" { // The copy may have just finished.
		found, err = s.Catalog.Images.Fresh(ctx, found.ID)
	}
	if err != nil {
		return hcp.Answer{}, catalog.InField(err, "/image")
	}
	image := found.Value
	switch {
	case !image.IsISO():
		return hcp.Answer{}, hcp.InvalidField("/image", "not_an_iso", "the image is a disk, not an ISO")
	case image.State == hcp.ImageRetired:
		return hcp.Answer{}, hcp.Errorf(hcp.CodeConflict, "image_retired", "the image is retired and cannot be inserted").WithHint("choose another image")
	case image.Artefacts[vm.Cluster] == "":
		return hcp.Answer{}, hcp.Errorf(hcp.CodeNoCapacity, "no_artefact", "the ISO is not available where the VM runs").
			WithHint("retry when it has been copied, or ask the operator to distribute it")
	}
	iso := hcp.ISO{ID: image.ID, Name: image.Name, Version: image.Version, Artefact: image.Artefacts[vm.Cluster], BootsFirst: in.Boot}
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbInsertISO, Cluster: vm.Cluster, VM: vm.ID, ISO: &iso})
}

// EjectISO admits a request to empty a VM's drive. It is accepted even if no ISO is recorded, because an insertion
// that failed may still have taken effect.
func (s *Service) EjectISO(ctx context.Context, a *Attempt, vm hcp.VM) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, hcp.FormatVMDevices, "ISO images cannot be used"); err != nil {
		return hcp.Answer{}, err
	}
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbEjectISO, Cluster: vm.Cluster, VM: vm.ID})
}

// useInstaller gives a VM that is created from an ISO a blank disk, which it tries to boot before the ISO.
func (p *plan) useInstaller() {
	if p.image.IsISO() {
		p.vm.Image.IsISO, p.vm.ISO = true, &hcp.ISO{ID: p.image.ID, Name: p.image.Name, Version: p.image.Version}
	}
}
