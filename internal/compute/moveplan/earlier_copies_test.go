package moveplan_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

// targetCluster has one storage that is online, and one that is offline.
type targetCluster struct {
	drivers.Driver
	drivers.DiskWriter
	drivers.DiskManager
	drivers.VolumeKeeper
	homes   map[string]hcp.VMID // of the volumes that it has
	onCheck func()
}

func (c targetCluster) CheckTarget(context.Context, drivers.Spec) (drivers.DiskTarget, error) {
	if c.onCheck != nil {
		c.onCheck()
	}
	return drivers.DiskTarget{}, nil
}

func (targetCluster) Find(context.Context, hcp.VMID) ([]hcp.ProviderRef, error) { return nil, nil }

func (targetCluster) PlaceVolume(ctx context.Context, want drivers.VolumePlacement) (string, error) {
	if want.Pool != "" {
		return "", hcp.Errorf(hcp.CodeInvalidRequest, "unknown_pool", "no such storage")
	}
	return "online", ctx.Err()
}

func (c targetCluster) Volumes(ctx context.Context, vm hcp.VMID, _ hcp.ProviderRef) (found []drivers.Volume, _ error) {
	records, _ := drivers.VolumeRecords(ctx)
	for _, r := range records {
		if c.homes[r.Name] == drivers.VolumeHome(ctx, vm, r.Name) {
			found = append(found, drivers.Volume{Name: r.Name, IsOurs: true, Storage: "online"})
		} else if r.Storage == "" {
			return nil, drivers.StorageOffline("offline", "host", nil)
		}
	}
	return found, ctx.Err()
}

func movedVM() hcp.VM {
	return hcp.VM{ID: "vm_a", Volumes: []hcp.Volume{{ID: "vol_own", CopyID: "vm_copy"}}}
}

// On a storage that both clusters use, the plan told the operator to delete the only file of an independent volume.
func TestABlockerNamesOnlyTheFileOfAnEarlierMove(t *testing.T) {
	vm := movedVM()
	vm.Volumes = append(vm.Volumes, hcp.Volume{ID: "vol_borrowed", Home: "vm_home"})
	d := targetCluster{homes: map[string]hcp.VMID{"vol_own": "vm_copy", "vol_borrowed": "vm_home"}}
	blockers, err := moveplan.EarlierVolumes(t.Context(), d, vm)
	if err != nil || len(blockers) != 1 || !strings.Contains(blockers[0], "vol_own") || !strings.Contains(blockers[0], "vm_copy") {
		t.Errorf("got %q and %v, want one blocker with the ID under which vol_own is stored", blockers, err)
	}
}

// On vSphere and Proxmox VE a VM's pool is a resource pool, so the search had no storage to go by, and needed all of them.
func TestAnOfflineStorageDoesNotBlockAMoveIntoAResourcePool(t *testing.T) {
	vm := movedVM()
	vm.Pool = "resource-pool"
	if blockers, err := moveplan.EarlierVolumes(t.Context(), targetCluster{}, vm); err != nil || len(blockers) > 0 {
		t.Errorf("got %q and %v", blockers, err)
	}
}

// A stalled host uses up the time of the whole question, although the other hosts can take the VM.
func TestAStalledHostDoesNotBlockAMove(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	target, err := moveplan.ReadTarget(ctx, targetCluster{onCheck: cancel}, movedVM(), drivers.Spec{})
	if err != nil || len(target.Blockers) > 0 {
		t.Errorf("got %q and %v", target.Blockers, err)
	}
}
