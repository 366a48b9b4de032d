package proxmox

import (
	"context"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const opTaskDeleteVolume = "delete_volume"

// DeleteVolume destroys an image. Proxmox would do so under a running machine, and
// under a snapshot: that nothing needs it is for us to see.
func (d *Driver) DeleteVolume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name string) (drivers.Task, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	release, err := d.turn(ctx, string(tok.VM))
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	if err := d.mustBeIdle(ctx, tok.VM, ref, name); err != nil {
		return drivers.Task{}, surelyNot(err)
	}
	v, err := d.volume(ctx, tok.VM, name)
	if err != nil {
		return drivers.Task{}, err
	}
	if v == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	return d.task(ctx, http.MethodDelete, apiPath("nodes", v.node, "storage", storageOf(v.volume), "content", v.volume), nil, opTaskDeleteVolume)
}

// mustBeIdle looks at the machine under the ref, and at every other one that carries
// the VM's marker: the ref may be that of a machine which is gone.
func (d *Driver) mustBeIdle(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, name string) error {
	refs, err := d.Find(ctx, vm)
	if err != nil {
		return err
	}
	if ref != (hcp.ProviderRef{}) && !slices.ContainsFunc(refs, func(r hcp.ProviderRef) bool { return r.ID == ref.ID }) {
		refs = append(refs, ref)
	}
	for _, r := range refs {
		m, err := d.locate(ctx, r)
		if err != nil {
			return err
		}
		if m == nil || m.mustBe(vm) != nil && m.conf.marker() != "" {
			continue // it can hold no volume of this VM; one that lost its marker can
		}
		if err := d.mustNotNeed(ctx, m, vm, name); err != nil {
			return err
		}
	}
	return nil
}

func (d *Driver) mustNotNeed(ctx context.Context, m *machine, vm hcp.VMID, name string) error {
	if _, is, err := m.conf.plugged(vm, name); err != nil {
		return err
	} else if is {
		return hcp.Errorf(hcp.CodeConflict, "attached", "the volume is attached").WithHint("detach it first")
	}
	list, err := d.snapshots(ctx, m)
	if err != nil {
		return err
	}
	for _, t := range list {
		if t.Name == youAreHere {
			continue
		}
		then, err := d.configAt(ctx, m, t.Name)
		if err != nil {
			return err
		}
		if _, is, _ := then.plugged(vm, name); is {
			return hcp.Errorf(hcp.CodeConflict, "in_snapshot", "the volume is used by a snapshot of the VM").WithHint("delete the snapshot first")
		}
	}
	return nil
}
