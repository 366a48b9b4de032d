package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.Adopter = (*Fenced)(nil)

// NotAdopter is the answer of a cluster whose driver cannot adopt. A command is
// refused with it before there is a job; a job meets it only when the driver
// changed meanwhile.
func NotAdopter() *hcp.Error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the cluster does not support adopting or releasing VMs")
}

func (f *Fenced) adopter() (drivers.Adopter, error) {
	a, is := drivers.As[drivers.Adopter](f.Inner)
	if !is {
		return nil, NotAdopter()
	}
	return a, nil
}

// Describe reads what a machine is.
func (f *Fenced) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	a, err := f.adopter()
	if err != nil {
		return drivers.Description{}, err
	}
	return call(ctx, f, "describe", false, func(ctx context.Context) (drivers.Description, error) { return a.Describe(ctx, ref) })
}

// Mark goes out only while the intent stands.
func (f *Fenced) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	a, err := f.adopter()
	if err != nil {
		return drivers.Task{}, err
	}
	return call(ctx, f, "mark", true, func(ctx context.Context) (drivers.Task, error) { return a.Mark(ctx, tok, ref, spec, was) })
}

// Unmark goes out only while the intent stands.
func (f *Fenced) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	a, err := f.adopter()
	if err != nil {
		return drivers.Task{}, err
	}
	return call(ctx, f, "unmark", true, func(ctx context.Context) (drivers.Task, error) { return a.Unmark(ctx, tok, ref) })
}
