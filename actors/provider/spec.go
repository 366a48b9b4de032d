package provider

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// SpecOf describes a VM for its driver, with its user data decrypted. The caller adds the installation and the cordons.
func SpecOf(vm hcp.VM, sealer persistence.Sealer) (drivers.Spec, error) {
	s := drivers.Spec{
		VM: vm.ID, Name: vm.ProviderName, Project: vm.Project, Hostname: vm.Hostname, VCPUs: vm.Flavor.VCPUs,
		MemoryMiB: vm.Flavor.MemoryMiB, DiskGiB: vm.Flavor.DiskGiB, Image: vm.Image.Artefact, Firmware: vm.Image.Firmware,
		Pool: vm.Pool, Host: vm.Host, Networks: vm.Networks, SSHKeys: vm.SSHKeys, OS: vm.Image.OS,
		SecureBoot: vm.SecureBoot, TPM: vm.TPM, GPUs: vm.GPUs, HasFirewall: vm.HasFirewall(),
	}
	s.BlankDisk = s.BlankDisk || vm.Cloning
	if vm.Image.IsISO {
		s.Image, s.BlankDisk = "", true
	}
	if len(vm.NICs) > 0 {
		s.SetNICs(vm.NICs)
	}
	if len(vm.UserData) > 0 {
		plain, err := sealer.Open(vm.UserData, hcp.UserDataContext(vm.ID))
		if err != nil {
			return drivers.Spec{}, hcp.Errorf(hcp.CodeInternal, "unseal", "the VM's user data could not be decrypted").WithCause(err)
		}
		s.UserData = plain
	}
	return s, nil
}
