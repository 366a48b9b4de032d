package admission

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// choosePlatform gives the VM of a create the Secure Boot and the TPM that were requested.
func (s *Service) choosePlatform(ctx context.Context, p *plan) error {
	for _, option := range []struct {
		isRequested   bool
		pointer, name string
		needs         hcp.Capability
	}{
		{p.in.SecureBoot, "/secure_boot", "Secure Boot", hcp.CapSecureBoot},
		{p.in.TPM, "/tpm", "a TPM", hcp.CapTPM},
	} {
		if !option.isRequested {
			continue
		}
		if p.image.Firmware != hcp.FirmwareUEFI {
			return hcp.AsError(hcp.InvalidField(option.pointer, "uefi_required", option.name+" requires UEFI firmware, but the image boots with BIOS")).
				WithHint("choose an image with UEFI firmware")
		}
		if err := s.requireFormat(ctx, hcp.FormatVMDevices, "VMs cannot have "+option.name); err != nil {
			return err
		}
		p.requires = append(p.requires, option.needs)
	}
	p.vm.SecureBoot, p.vm.TPM = p.in.SecureBoot, p.in.TPM
	return nil
}
