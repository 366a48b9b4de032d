package vm

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// lateReport is the result of one check for late effects. It is valid only while the VM's row is at seq.
type lateReport struct {
	seq      int64
	findings []lateFinding // A call whose check failed has none.
}

// lateFinding is what the hypervisor has of the resource that a late call is about. A nil field is absent.
type lateFinding struct {
	call     hcp.LateCall
	job      *hcp.Job // It is nil once the job has been purged.
	volume   *drivers.Volume
	snapshot *drivers.Snapshot
	machine  *drivers.Observation
}

// checkLateCalls reads the hypervisor in a worker. It needs no job, because it changes nothing there.
func (a *adapter) checkLateCalls() {
	vm, seq, about := a.State.VM.Clone(), a.Seq(), a.About()
	a.deps.Workers.Submit(vm.Cluster, provider.Work{
		VM: vm.ID, Project: vm.Project, Kind: hcp.JobRefresh, Deadline: vm.LateCheckAt,
		Refused: func(*hcp.Error) {}, // The next check is already scheduled.
		Do: func(ctx context.Context, s provider.Session) error {
			d := &provider.Fenced{Inner: s.Driver, Log: &provider.CallLog{}, Now: a.deps.Clock.Now, Timeout: s.CallTimeout, Admit: s.Admit}
			report := lateReport{seq: seq}
			for _, call := range vm.LateCalls {
				f, err := findLateEffect(ctx, d, vm, call)
				if err == nil && !call.WasUsable && createsResource(call.Kind) {
					f.call.WasUsable, err = a.predatesRestore(ctx, call)
				}
				if err == nil {
					f.job, err = a.readJob(ctx, call.Job)
				}
				if err != nil {
					a.deps.Log.WarnContext(about, "failed to check whether a provider call took effect late", "job_id", call.Job, "err", err)
					continue
				}
				report.findings = append(report.findings, f)
			}
			a.self.Tell(report)
			return nil
		},
	})
}

// predatesRestore reports whether a call was in a restored store. What it created may have come into use since.
func (a *adapter) predatesRestore(ctx context.Context, call hcp.LateCall) (bool, error) {
	if a.deps.Freezes != nil {
		if mode := a.deps.Freezes().Observing(); mode != nil && call.Since.Before(mode.Since) {
			return true, nil
		}
	}
	return engine.PredatesRestore(ctx, a.deps.Store, call.Since)
}

func (a *adapter) readJob(ctx context.Context, id hcp.JobID) (*hcp.Job, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	job, err := a.deps.Store.GetJob(ctx, "", id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	}
	return &job, err
}

func findLateEffect(ctx context.Context, d *provider.Fenced, vm hcp.VM, call hcp.LateCall) (f lateFinding, err error) {
	f.call = call
	var ref hcp.ProviderRef
	if vm.Ref != nil {
		ref = *vm.Ref
	}
	if isVolumeJob(call.Kind) {
		// While the VM exists, only the storage of this volume has to be online.
		record := drivers.VolumeRecord{Name: string(call.Params.Volume), IsNew: vm.Ref != nil && call.Kind == hcp.JobCreateVolume}
		i := vm.VolumeAt(call.Params.Volume)
		record.IsUnwanted = i < 0 && call.Kind == hcp.JobCreateVolume && !call.WasUsable
		if i >= 0 {
			record.Home = vm.Volumes[i].StoredUnder()
		}
		if i >= 0 && vm.Volumes[i].Storage != "" {
			record.Storage, record.IsNew = vm.Volumes[i].Storage, false
		}
		all, err := d.Volumes(drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{record}), vm.ID, ref)
		f.volume = first(all, func(v drivers.Volume) bool { return v.IsOurs && v.Name == record.Name })
		return f, err
	}
	if vm.Ref == nil {
		return f, nil
	}
	switch obs, err := d.Get(ctx, ref); {
	case hcp.IsCode(err, hcp.CodeNotFound), err == nil && !obs.Marked(vm.ID):
		return f, nil
	case err != nil:
		return f, err
	case obs.Locked:
		return f, errors.New("the VM is locked by another hypervisor operation")
	case call.Kind.IsMove() && hasDetached(&vm): // The move attached them in order to write them.
		all, err := d.Volumes(drivers.WithVolumesOf(ctx, vm), vm.ID, ref)
		f.machine, f.volume = &obs, first(all, func(v drivers.Volume) bool {
			i := vm.VolumeAt(hcp.VolumeID(v.Name))
			return v.IsAttached && i >= 0 && vm.Volumes[i].State == hcp.VolumeDetached
		})
		return f, err
	case call.Kind != hcp.JobSnapshot:
		f.machine = &obs
		return f, nil
	}
	all, err := d.Snapshots(ctx, ref)
	f.snapshot = first(all, func(s drivers.Snapshot) bool { return s.Name == string(call.Params.Snapshot) })
	return f, err
}

func first[T any](all []T, is func(T) bool) *T {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return &all[i]
	}
	return nil
}

// applyLateReport records the effects that a check found, and forgets the calls whose window has passed.
func (c *Core) applyLateReport(st State, report lateReport, now time.Time) Decision {
	t := c.begin(st, now)
	vm, isChanged := &t.vm, false
	for _, f := range report.findings {
		effect, isFound := t.recordLateEffect(f)
		if isFound {
			t.reportLateEffect(f, effect)
			isChanged = true
		}
		if isFound || now.Sub(f.call.Since) > hcp.LateCallWindow {
			vm.LateCalls = slices.DeleteFunc(vm.LateCalls, func(c hcp.LateCall) bool { return c.Job == f.call.Job })
		}
	}
	switch {
	case len(vm.LateCalls) == len(st.VM.LateCalls):
		return Decision{State: st}
	case !isChanged:
		return t.unchangedForTenant()
	}
	vm.Generation++
	t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: hcp.JobTriggerLateEffect})
	if len(t.Jobs) > 0 {
		t.StartHead()
	}
	return t.decision()
}
