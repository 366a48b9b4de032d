package fault

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
)

// optional runs one call of an optional interface between its two faults. Only a
// caller that asked by a type assertion, not by drivers.As, meets a driver without it.
func optional[I, T any](d driver, op string, f func(I) (T, error)) (T, error) {
	inner, has := drivers.As[I](d.inner)
	if !has {
		var none T
		return none, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the cluster cannot do this")
	}
	return through(d.faults, op, func() (T, error) { return f(inner) })
}

func (d driver) Reboot(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return optional(d, "Reboot", func(r drivers.Rebooter) (drivers.Task, error) { return r.Reboot(ctx, tok, ref) })
}

func (d driver) Watch(ctx context.Context, hint func(hcp.VMID)) error {
	_, err := optional(d, "Watch", func(w drivers.Watcher) (struct{}, error) { return struct{}{}, w.Watch(ctx, hint) })
	return err
}

// InventorySince has the faults of Inventory.
func (d driver) InventorySince(ctx context.Context, since string,
	yield func(drivers.Observation) error) (version string, unreached []string, err error) {
	version, err = optional(d, "Inventory", func(l inventory.ConditionalLister) (version string, err error) {
		version, unreached, err = l.InventorySince(ctx, since, yield)
		return version, err
	})
	return version, unreached, err
}

func (d driver) ImportImage(ctx context.Context, name, sha256 string, size int64, content io.Reader) (string, error) {
	return optional(d, "ImportImage", func(i drivers.ImageImporter) (string, error) {
		return i.ImportImage(ctx, name, sha256, size, content)
	})
}

func (d driver) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	return optional(d, "Describe", func(a drivers.Adopter) (drivers.Description, error) { return a.Describe(ctx, ref) })
}

func (d driver) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	return optional(d, "Mark", func(a drivers.Adopter) (drivers.Task, error) { return a.Mark(ctx, tok, ref, spec, was) })
}

func (d driver) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return optional(d, "Unmark", func(a drivers.Adopter) (drivers.Task, error) { return a.Unmark(ctx, tok, ref) })
}

func (d driver) Resize(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, vcpus, memoryMiB int) (drivers.Task, error) {
	return optional(d, "Resize", func(r drivers.Resizer) (drivers.Task, error) { return r.Resize(ctx, tok, ref, vcpus, memoryMiB) })
}

func (d driver) GrowDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, gib int) (drivers.Task, error) {
	return optional(d, "GrowDisk", func(r drivers.Resizer) (drivers.Task, error) { return r.GrowDisk(ctx, tok, ref, gib) })
}

func (d driver) Pause(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return optional(d, "Pause", func(p drivers.Pauser) (drivers.Task, error) { return p.Pause(ctx, tok, ref) })
}

func (d driver) Suspend(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return optional(d, "Suspend", func(s drivers.Suspender) (drivers.Task, error) { return s.Suspend(ctx, tok, ref) })
}

// Resume is both Pauser's and Suspender's.
func (d driver) Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	type resumer interface {
		Resume(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error)
	}
	return optional(d, "Resume", func(r resumer) (drivers.Task, error) { return r.Resume(ctx, tok, ref) })
}

func (d driver) OpenConsole(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (drivers.Console, error) {
	return optional(d, "OpenConsole", func(c drivers.ConsoleOpener) (drivers.Console, error) {
		return c.OpenConsole(ctx, vm, ref, typ)
	})
}

func (d driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	_, err := optional(d, "Stats", func(r drivers.StatsReader) (struct{}, error) { return struct{}{}, r.Stats(ctx, yield) })
	return err
}
