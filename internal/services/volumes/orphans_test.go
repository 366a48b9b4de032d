package volumes

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// oneVMStore has a VM with its volumes, and nothing else.
type oneVMStore struct {
	persistence.Store
	vm hcp.VM
}

func (s oneVMStore) ListVolumes(context.Context, persistence.VolumeFilter) (rows []persistence.OwnedVolume, _ error) {
	for _, v := range s.vm.Volumes {
		rows = append(rows, persistence.OwnedVolume{Volume: hcp.VolumeView{ID: v.ID, State: v.State}})
	}
	return rows, nil
}

func (s oneVMStore) GetVM(_ context.Context, _ hcp.ProjectID, id string) (hcp.Known, error) {
	if id != string(s.vm.ID) {
		return hcp.Known{}, hcp.NotFound("VM")
	}
	return hcp.Known{VM: s.vm}, nil
}

// PX1: after a restore of the store, a volume that a later move had stored under another ID was missing, and its file
// was in no list.
func TestTheFileOfAMissingVolumeIsAnOrphan(t *testing.T) {
	store := oneVMStore{vm: hcp.VM{ID: "vm_a", Volumes: []hcp.Volume{
		{ID: "vol_missing", State: hcp.VolumeMissing},
		{ID: "vol_attached", State: hcp.VolumeAttached},
	}}}
	found := []drivers.ListedVolume{{Name: "vol_missing", Home: "vm_copy"}, {Name: "vol_attached", Home: "vm_copy"}}
	orphans, err := WithoutRecorded(t.Context(), store, found)
	if err != nil || !slices.Equal(orphans, found[:1]) {
		t.Errorf("the orphans are %+v (%v), want only the missing volume", orphans, err)
	}
}
