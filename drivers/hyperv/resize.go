package hyperv

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Resize sets the vCPUs and the startup memory of a stopped VM.
func (d *Driver) Resize(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, vcpus, memoryMiB int) (drivers.Task, error) {
	v, release, err := d.ours(ctx, tok.VM, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	memory := int64(memoryMiB) << 20
	switch {
	case v.State == stateSaved:
		return drivers.Task{}, errSuspended
	case v.VCPUs == vcpus && v.MemoryBytes == memory:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case v.State != stateOff:
		return drivers.Task{}, errNotStopped
	}
	if err := validateSizes(vcpus, memoryMiB); err != nil {
		return drivers.Task{}, err
	}
	if err := d.change(ctx, v.host, "resize-vm", v.target(params{"vcpus": vcpus, "memory": memory}), nil); err != nil {
		return drivers.Task{}, err
	}
	return drivers.Finished(""), nil
}
