package steps

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func TestKeptDisksAreCommittedBeforeTheMachineIsDeleted(t *testing.T) {
	deletes := 0
	action := recordingKeptDisks(func(ctx context.Context, _ saga.Input) saga.Result {
		if err := drivers.ReportKeptDisks(ctx, []string{"[ds] db/db.vmdk", "[ds] db/db.vmdk"}); err != nil {
			return saga.Fail(err)
		}
		deletes++
		return saga.Finish("")
	})
	in := saga.Input{VM: hcp.VM{ProviderName: "web-1", ZoneName: "a"}}
	want := []hcp.Residue{{Kind: hcp.ResidueDisk, Name: "web-1", Where: "a", Ref: "[ds] db/db.vmdk"}}
	if res := action(t.Context(), in); res.Outcome != saga.Journal || !slices.Equal(res.Change.Residue, want) || deletes != 0 {
		t.Fatalf("first run: %+v after %d deletes, want a commit of %+v and no delete", res, deletes, want)
	}
	in.Job.Residue = want
	if res := action(t.Context(), in); res.Outcome != saga.Done || len(res.Change.Residue) != 0 || deletes != 1 {
		t.Errorf("second run: %+v after %d deletes, want one delete and no new residue", res, deletes)
	}
}
