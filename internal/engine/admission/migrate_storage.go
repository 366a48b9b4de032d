package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// MigrateDisk asks for the migration of a VM's boot disk to a storage class. The body of the response to a dry run is a
// hcp.MigrationPlan.
func (s *Service) MigrateDisk(ctx context.Context, a *Attempt, k hcp.Known, class string) (hcp.Answer, error) {
	vm := k.VM
	to, err := s.storageTarget(ctx, vm.Cluster, hcp.CapMigrateDisk, class)
	if err != nil {
		return hcp.Answer{}, err
	}
	cmd := hcp.Command{Verb: hcp.VerbMigrateDisk, Cluster: vm.Cluster, VM: vm.ID, Storage: &to}
	check := hcp.Command{Verb: hcp.VerbClusterCheckMigration, Cluster: vm.Cluster, VM: vm.ID, Machine: vm.Ref, Storage: &to}
	answer, err := s.sendChecked(ctx, a, cmd, vm.Ref == nil || vm.Activity == hcp.JobMigrateDisk, func() error {
		_, err := s.Send(ctx, a, check)
		return err
	})
	if err != nil || !a.DryRun {
		return answer, err
	}
	body, err := json.Marshal(hcp.MigrationPlan{VM: vm.ID, From: k.CurrentHost(), To: k.CurrentHost(), StorageClass: class,
		Sizes: vm.Held().Sizes(), Live: vm.Power == hcp.PowerRunning || vm.Power == hcp.PowerPaused})
	return hcp.Answer{Status: http.StatusOK, Body: body, VM: vm.ID, DryRun: true}, err
}

// MigrateVolume asks for the migration of a volume of the attempt's project to a storage class.
func (s *Service) MigrateVolume(ctx context.Context, a *Attempt, f volumes.Found, class string) (hcp.Answer, error) {
	to, err := s.storageTarget(ctx, f.Cluster(), hcp.CapMigrateVolumes, class)
	if err != nil {
		return hcp.Answer{}, err
	}
	call := hcp.VolumeCall{Op: hcp.VolumePlanCopy, Volume: f.Stored(), Pool: to.Pool, Project: a.In.ID, Kind: hcp.JobMigrateVolume}
	var cmd hcp.Command
	var isRunning bool
	if f.VM != nil {
		a.Found, isRunning = f.VM, f.VM.VM.Activity == hcp.JobMigrateVolume
		cmd = hcp.Command{Verb: hcp.VerbMigrateVolume, Cluster: f.Cluster(), VM: f.VM.VM.ID, Volume: &hcp.VolumeWish{ID: f.ID}, Storage: &to}
		call.Near = *cmp.Or(f.VM.VM.Ref, &hcp.ProviderRef{})
	}
	if f.Resource != nil {
		if err := f.CheckUsable(); err != nil {
			return hcp.Answer{}, err
		}
		if err := s.refuseResourceFrozen(ctx, a.In.ID, hcp.JobMigrateIndependentVolume); err != nil {
			return hcp.Answer{}, err
		}
		isRunning = f.Resource.Activity == hcp.JobMigrateIndependentVolume
		if f.VM != nil && !isRunning {
			if err := s.try(ctx, a, cmd); err != nil { // The volume's job will send this.
				return s.replayOr(ctx, a.Request, err)
			}
		}
		if cmd, err = volumes.Kind().Command(hcp.JobMigrateIndependentVolume.Word(), *f.Resource, 0); err != nil {
			return hcp.Answer{}, err
		}
		cmd.Storage = &to
	}
	cmd.Shown = f.Shown()
	return s.sendChecked(ctx, a, cmd, isRunning || call.Volume.Leftover != "", func() error {
		return s.checkVolumeCopy(ctx, a, f, call, class)
	})
}

func (s *Service) checkVolumeCopy(ctx context.Context, a *Attempt, f volumes.Found, call hcp.VolumeCall, class string) error {
	answer, err := s.Send(ctx, a, hcp.Command{Verb: hcp.VerbClusterVolume, Cluster: f.Cluster(), VolumeCall: &call})
	var planned hcp.VolumeProgress
	if err == nil {
		err = json.Unmarshal(answer.Body, &planned)
	}
	if err == nil && planned.Leftover == "" && f.View().CurrentClass() == class {
		return hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume is already in that storage class").WithHint("no action is needed")
	}
	return err
}

// refuseAbandonedParent keeps a volume's job until its VM's job has ended, because only it records which copy is the volume.
func (s *Service) refuseAbandonedParent(ctx context.Context, cmd hcp.Command) error {
	if cmd.Verb != hcp.VerbAbandon || !hcp.IsID(hcp.KindVolume, string(cmd.VM)) {
		return nil
	}
	job, err := s.Store.GetJob(ctx, "", cmd.Job)
	if err != nil || job.Kind != hcp.JobMigrateIndependentVolume || len(job.Children) == 0 || job.Children[0].Job == "" {
		return err
	}
	child, err := s.Store.GetJob(ctx, "", job.Children[0].Job)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return nil
	case err != nil || child.State.Final():
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "job_running", "VM %s is migrating the volume in job %s", child.VMName, child.ID).
		WithHint("abandon that job instead; this one then records where the volume is, and ends").WithDetail("job_id", string(child.ID))
}

// SetHA asks for the job that turns the hypervisor's high availability on or off for a VM.
func (s *Service) SetHA(ctx context.Context, a *Attempt, k hcp.Known, isOn bool) (hcp.Answer, error) {
	vm := k.VM
	if _, err := s.capableCluster(ctx, vm.Cluster, hcp.CapHA); err != nil {
		return hcp.Answer{}, err
	}
	cmd := hcp.Command{Verb: hcp.VerbSetHA, Cluster: vm.Cluster, VM: vm.ID, Enable: isOn}
	return s.sendChecked(ctx, a, cmd, !isOn || vm.CheckOnHypervisor("HA") != nil || vm.Activity != "", func() error {
		_, err := s.Send(ctx, a, hcp.Command{Verb: hcp.VerbClusterCheckHA, Cluster: vm.Cluster, VM: vm.ID, Machine: vm.Ref})
		return err
	})
}

// sendChecked sends a command once the hypervisor's check has passed. The check is skipped while an earlier job is at
// work, because it would find that job's files, or what that job is about to change.
func (s *Service) sendChecked(ctx context.Context, a *Attempt, cmd hcp.Command, skipsCheck bool, check func() error) (hcp.Answer, error) {
	var err error
	if !skipsCheck {
		err = check()
	}
	if err == nil {
		return s.sendOrReplay(ctx, a, cmd)
	}
	e := hcp.AsError(err)
	hasUsefulCause := slices.Contains([]string{"cannot_migrate", "cannot_protect", "unknown_pool"}, e.Reason) || e.Code == hcp.CodeNoCapacity
	if e.Err != nil && hasUsefulCause {
		err = hcp.Errorf(e.Code, e.Reason, "%s: %v", e.Message, e.Err).WithHint(e.Hint) // The caller is an operator.
	}
	return s.replayOr(ctx, a.Request, err)
}

// try sends a command as a dry run.
func (s *Service) try(ctx context.Context, a *Attempt, cmd hcp.Command) error {
	trial := *a
	trial.DryRun, trial.Key = true, nil
	_, err := s.Send(ctx, &trial, cmd)
	return err
}

func (s *Service) storageTarget(ctx context.Context, id hcp.ClusterID, need hcp.Capability, class string) (hcp.StorageMigration, error) {
	c, err := s.capableCluster(ctx, id, need)
	pools := c.StorageClasses()
	if err != nil || pools[class] != "" {
		return hcp.StorageMigration{Class: class, Pool: pools[class]}, err
	}
	offered := cmp.Or(strings.Join(slices.Sorted(maps.Keys(pools)), ", "), "none")
	return hcp.StorageMigration{}, hcp.InvalidField("/storage_class", "unknown_storage_class",
		"cluster "+c.Name+" has no such storage class; it has "+offered+" (the option storage_class.CLASS=POOL adds one)")
}

// capableCluster returns a cluster on which an operator's job can use the capability now.
func (s *Service) capableCluster(ctx context.Context, id hcp.ClusterID, need hcp.Capability) (hcp.Cluster, error) {
	if err := s.requireFormat(ctx, hcp.FormatStorageMigration, "disks cannot be migrated and HA cannot be set"); err != nil {
		return hcp.Cluster{}, err
	}
	st, err := s.Store.LoadCluster(ctx, string(id))
	switch c := st.Cluster; {
	case err != nil:
		return c, err
	case c.Info == nil || !c.Info.Capabilities.Has(need):
		why := "it has not been probed yet; run hcpctl cluster probe"
		if c.Info != nil {
			why = cmp.Or(c.Info.Capabilities[need].Reason, "its last probe did not report it")
		}
		return c, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "cluster %q does not support %s: %s", c.Name, need, why).
			WithDetail("capability", need)
	case c.Maintenance:
		return c, hcp.Errorf(hcp.CodeConflict, "maintenance", "cluster %q is in maintenance mode", c.Name).
			WithHint("take the cluster out of maintenance mode first")
	}
	return st.Cluster, nil
}

// canSetHA reports whether a job can turn HA on again for a VM of the cluster.
func (s *Service) canSetHA(ctx context.Context, id hcp.ClusterID) bool {
	_, err := s.capableCluster(ctx, id, hcp.CapHA)
	return err == nil
}
