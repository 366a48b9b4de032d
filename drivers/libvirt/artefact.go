package libvirt

import (
	"context"
	"errors"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// CheckArtefact is good when one host has the whole image: machines are made there. A
// host that does not answer may have it.
func (d *Driver) CheckArtefact(ctx context.Context, artefact string) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	errs := each(d.hosts, func(_ int, h *host) error {
		_, err := d.findImage(ctx, h, drivers.Spec{Image: artefact})
		return err
	})
	if slices.Contains(errs, nil) {
		return nil
	}
	for _, err := range errs {
		if !errors.Is(err, errNoImage) {
			return fail(err, opRead)
		}
	}
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_artefact", Message: "the image artifact is not usable: no host has a complete copy of it",
		Hint:   "upload the file with hcpctl image import or hcpctl image artefact --file",
		Fields: []hcp.FieldError{{Pointer: "/artefact", Reason: "invalid_artefact", Detail: "no host has both the volume and its completion marker " + artefact + completeMark}}}
}
