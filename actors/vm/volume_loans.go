package vm

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// A VM lists an independent volume among its own from the commit that accepts the attach until nothing can attach it
// again. The store lets only one VM list it, and the jobs are those of any other volume.

// borrow records the independent volume of an attach.
func (t *turn) borrow(job hcp.JobKind, change *hcp.VolumeWish) error {
	vm := &t.vm
	i := vm.VolumeAt(change.ID)
	switch isBorrowed := i >= 0 && vm.Volumes[i].IsBorrowed(); {
	case isBorrowed && job == hcp.JobDeleteVolume:
		return hcp.Errorf(hcp.CodeConflict, "independent_volume", "the volume is independent of the VM").
			WithHint("detach it, and then delete it without naming a VM")
	case job != hcp.JobAttachVolume, !isBorrowed && (i >= 0 || change.Loan == nil):
		return nil
	case i < 0 && len(vm.Volumes) >= hcp.MaxVolumes:
		return hcp.Errorf(hcp.CodeConflict, "too_many_volumes", "a VM can have at most %d data volumes", hcp.MaxVolumes).WithHint("detach or delete another one")
	case i < 0:
		if err := vm.CheckSerialFree(change.ID); err != nil {
			return err
		}
		vm.Volumes = append(vm.Volumes, hcp.Volume{ID: change.ID, Name: change.Name, SizeGiB: change.SizeGiB, State: hcp.VolumeDetached,
			CreatedAt: change.Loan.CreatedAt, Home: change.Loan.Home, BorrowedAt: t.Now,
			Leftover: change.Loan.Leftover, IsInDoubt: change.Loan.IsInDoubt, Key: change.Loan.Key})
		slices.SortFunc(vm.Volumes, func(a, b hcp.Volume) int { return cmp.Compare(a.ID, b.ID) })
	}
	loan := persistence.Loan{Volume: change.ID}
	if change.Loan != nil {
		if loan.Generation = change.Loan.Generation; loan.Generation == 0 { // The dry run for a volume that is not independent yet.
			return nil
		}
	}
	t.Commit.Loans = append(t.Commit.Loans, loan)
	return nil
}

// returnVolumes gives up the borrowed volumes that the VM is done with.
func (t *turn) returnVolumes() {
	vm := t.vm
	if !slices.ContainsFunc(vm.Volumes, hcp.Volume.IsBorrowed) {
		return
	}
	t.vm.Volumes = slices.DeleteFunc(slices.Clone(vm.Volumes), func(v hcp.Volume) bool {
		return v.IsBorrowed() && !t.hasJobFor(v.ID) && vm.CheckMayLeave(v) == nil
	})
	for _, v := range t.old.Volumes {
		loan := persistence.Loan{Volume: v.ID, IsReturn: true}
		if i := vm.VolumeAt(v.ID); i >= 0 {
			loan.Location = vm.Stored(vm.Volumes[i])
			loan.Location.IsMissing = vm.Volumes[i].State == hcp.VolumeMissing
		}
		isReturned := slices.ContainsFunc(t.Commit.Loans, func(l persistence.Loan) bool { return l.IsReturn && l.Volume == v.ID })
		if v.IsBorrowed() && t.vm.VolumeAt(v.ID) < 0 && !isReturned {
			t.Commit.Loans = append(t.Commit.Loans, loan)
			if loan.Location.IsMissing && v.State != hcp.VolumeMissing { // volumeEvents sees only the volumes that stay.
				t.effect(hcp.EventVMVolumeMissing, t.causingJob(), hcp.EventData{Volume: v.ID})
			}
		}
	}
}

// hasJobFor reports whether a job may still attach, change or delete a volume.
func (t *turn) hasJobFor(id hcp.VolumeID) bool {
	return slices.ContainsFunc(t.Jobs, func(j hcp.Job) bool {
		return j.Params.Volume == id || j.Kind.IsMove() || j.Kind == hcp.JobRestoreInPlace ||
			slices.Contains([]hcp.JobKind{hcp.JobRevert, hcp.JobRebuild, hcp.JobMigrate, hcp.JobDelete, hcp.JobClone, hcp.JobUnmanage, hcp.JobBackup}, j.Kind)
	})
}

// isLeftBehind reports whether a job detaches a volume that the remains of a deleted VM may still use.
func (t *turn) isLeftBehind(job hcp.JobKind, id hcp.VolumeID) bool {
	i := t.vm.VolumeAt(id)
	return job == hcp.JobDetachVolume && t.vm.Lifecycle == hcp.LifecycleDeleted && i >= 0 && t.vm.Volumes[i].LeftOn != nil
}

// isForKeptVolume reports whether a deleted VM takes the command, because it is about a volume that the VM left.
func (t *turn) isForKeptVolume(cmd hcp.Command) bool {
	return slices.Contains([]hcp.Verb{hcp.VerbDeleteVolume, hcp.VerbReleaseVolume, hcp.VerbDisownVolume, hcp.VerbMigrateVolume}, cmd.Verb) ||
		cmd.Verb == hcp.VerbCancel && t.Find(cmd.Job) != nil && t.Find(cmd.Job).Kind == hcp.JobMigrateVolume ||
		cmd.Volume != nil && t.isLeftBehind(hcp.JobKind(cmd.Verb), cmd.Volume.ID)
}

// acceptRelease turns one of the VM's own volumes into a resource. One commit moves its quota, capacity and meter.
func (t *turn) acceptRelease(cmd hcp.Command) (Decision, error) {
	var r resource.Resource
	if err := json.Unmarshal(*cmd.Resource, &r); err != nil {
		return Decision{}, err
	}
	vm, id := &t.vm, hcp.VolumeID(r.ID)
	i := vm.VolumeAt(id)
	switch {
	case slices.Contains(vm.ReleasedVolumes, id):
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume is already independent")
	case i < 0:
		return Decision{}, hcp.NotFound("volume")
	case t.hasJobFor(id), vm.Counterpart != nil, vm.Cloning, r.Usage[hcp.ResourceStorageGiB] != int64(vm.Volumes[i].SizeGiB),
		r.Disk != claimOf(vm.Cluster, vm.Volumes[i]):
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "VM %s, which has the volume, is being changed or moved", vm.Name).
			WithHint("retry when that has finished")
	}
	if err := vm.CheckMayLeave(vm.Volumes[i]); err != nil {
		return Decision{}, err
	}
	vm.Volumes, vm.ReleasedVolumes = slices.Delete(vm.Volumes, i, i+1), append(vm.ReleasedVolumes, id)
	vm.LateCalls = slices.DeleteFunc(vm.LateCalls, func(c hcp.LateCall) bool { return c.Params.Volume == id })
	if len(vm.LateCalls) == 0 {
		vm.LateCheckAt = zeroTime
	}
	vm.Generation++
	t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	d, err := t.answered(cmd, nil, http.StatusOK)
	if err != nil {
		return d, err
	}
	spawn := journal.Writer{Call: t.Call, Now: t.Now, NewID: t.NewID}
	kind.Record(&spawn, resource.Resource{}, &r)
	spawn.Commit.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}
	spawn.Commit.Holds[0].Standing = true
	for i := range spawn.Commit.Claims { // A volume with a storage class has none.
		spawn.Commit.Claims[i].Standing = true
	}
	d.Commit.Holds, d.Commit.Claims = append(d.Commit.Holds, spawn.Commit.Holds...), append(d.Commit.Claims, spawn.Commit.Claims...)
	spawn.Commit.Holds, spawn.Commit.Claims, d.Commit.Spawn = nil, nil, &spawn.Commit
	return d, nil
}

// claimOf is the capacity that a volume takes once it is independent. One with a storage class takes none.
func claimOf(cluster hcp.ClusterID, v hcp.Volume) resource.Disk {
	if v.Class != "" {
		return resource.Disk{}
	}
	return resource.Disk{Cluster: cluster, GiB: int64(v.SizeGiB)}
}

// acceptDisown keeps the VM from taking in a volume that is stored under its ID, and that an operator is adopting.
func (t *turn) acceptDisown(cmd hcp.Command) (Decision, error) {
	vm, id := &t.vm, cmd.Volume.ID
	if vm.VolumeAt(id) >= 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "already_managed", "VM %s has just recorded the volume", vm.Name)
	}
	if !slices.Contains(vm.ReleasedVolumes, id) {
		vm.ReleasedVolumes = append(vm.ReleasedVolumes, id)
	}
	return t.answered(cmd, nil, http.StatusOK)
}
