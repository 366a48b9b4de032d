package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.Resizer = (*Fenced)(nil)

// Lacks is the answer of a cluster that cannot do what is asked. A command is refused
// with it before there is a job; a job meets it only when the cluster changed meanwhile.
func Lacks(c hcp.Capability) *hcp.Error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the VM's cluster does not support %s", c)
}

// through makes one call of the optional interface I, if the driver has it. Those
// that mutate go out only while the intent stands.
func through[I, T any](ctx context.Context, f *Fenced, c hcp.Capability, op string, mutates bool, do func(context.Context, I) (T, error)) (T, error) {
	inner, is := drivers.As[I](f.Inner)
	if !is {
		var none T
		return none, Lacks(c)
	}
	return call(ctx, f, op, mutates, func(ctx context.Context) (T, error) { return do(ctx, inner) })
}

func (f *Fenced) Resize(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, vcpus, memoryMiB int) (drivers.Task, error) {
	return through(ctx, f, hcp.CapResize, "resize", true, func(ctx context.Context, r drivers.Resizer) (drivers.Task, error) {
		return r.Resize(ctx, tok, ref, vcpus, memoryMiB)
	})
}

func (f *Fenced) GrowDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, gib int) (drivers.Task, error) {
	return through(ctx, f, hcp.CapResize, "grow_disk", true, func(ctx context.Context, r drivers.Resizer) (drivers.Task, error) {
		return r.GrowDisk(ctx, tok, ref, gib)
	})
}
