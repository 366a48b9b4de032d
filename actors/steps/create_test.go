package steps

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// failingCreator is a driver whose Create fails with err.
type failingCreator struct {
	drivers.Driver
	err error
}

func (d failingCreator) Create(context.Context, drivers.Token, hcp.ProviderRef, drivers.Spec) (drivers.Task, error) {
	return drivers.Task{}, d.err
}

// P18: the stub of a killed clone is the job's residue, but somebody else's VM with that ID is not.
func TestOnlyAnIncompleteVMBecomesTheResidueOfACreate(t *testing.T) {
	taken := hcp.Errorf(hcp.CodeConflict, "ref_taken", "the provider ID is in use")
	for err, want := range map[error][]hcp.Residue{
		taken: nil,
		taken.WithCause(fmt.Errorf("VMID 100: %w", drivers.ErrIncompleteVM)): {{Kind: "unmarked", Name: "web-1", Where: "a", Ref: "100"}},
	} {
		res := create(t.Context(), saga.Input{
			VM:     hcp.VM{ProviderName: "web-1", ZoneName: "a", Ref: &hcp.ProviderRef{ID: "100"}},
			Driver: failingCreator{err: err},
			Spec:   func() (drivers.Spec, error) { return drivers.Spec{}, nil },
		})
		if res.Outcome != saga.Failed || res.Err.Reason != "ref_taken" || !slices.Equal(res.Change.Residue, want) {
			t.Errorf("%v: got %+v, want ref_taken with the residue %+v", err, res, want)
		}
	}
}
