package drain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// survey is what the store has about a host at one time.
type survey struct {
	Spec
	cordon *hcp.Cordon
	info   *hcp.ClusterInfo
	// vms are on the host, or may be about to arrive. The largest come first.
	vms      []hcp.VM
	missing  []hcp.VM
	projects map[hcp.ProjectID]string
}

// settledAt is when all nodes know about the cordon. A create from before then may have chosen the host.
func (v survey) settledAt() time.Time { return v.cordon.Since.Add(2 * time.Second) }

func (v survey) has(id hcp.VMID) bool {
	return slices.ContainsFunc(v.vms, func(vm hcp.VM) bool { return vm.ID == id })
}

// mayBeOnHost reports whether a VM that was placed at some time may be on the host. host is empty if it is unknown.
func (v survey) mayBeOnHost(host string, placedAt time.Time) bool {
	return host == v.Host || host == "" && (v.cordon == nil || placedAt.Before(v.settledAt()))
}

// survey reads the arriving VMs first, so that one which arrives meanwhile is found on the host.
func (e Env) survey(ctx context.Context, spec Spec) (survey, error) {
	st, err := e.Store.LoadCluster(ctx, string(spec.Cluster))
	if err != nil {
		return survey{}, err
	}
	v := survey{Spec: spec, cordon: st.Cluster.CordonOf(spec.Host), info: st.Cluster.Info, projects: map[hcp.ProjectID]string{}}
	arriving, err := e.arriving(ctx, v)
	if err != nil {
		return v, err
	}
	all, err := e.listVMs(ctx, persistence.VMFilter{Cluster: spec.Cluster, Where: filter.Or{onHost(spec.Host),
		filter.Test{Field: "lifecycle", Kind: filter.Word, Op: filter.Is, Text: string(hcp.LifecycleCreating)}}})
	if err != nil {
		return v, err
	}
	for _, k := range all {
		switch isMissing := k.VM.HasCondition("missing"); {
		case isMissing && k.CurrentHost() == v.Host:
			v.missing = append(v.missing, k.VM)
		case isMissing, k.VM.Ref == nil && k.VM.Lifecycle != hcp.LifecycleCreating:
		case v.mayBeOnHost(cmp.Or(k.CurrentHost(), k.VM.Host), k.VM.CreatedAt):
			v.vms = append(v.vms, k.VM)
		}
	}
	for _, vm := range arriving {
		if !v.has(vm.ID) {
			v.vms = append(v.vms, vm)
		}
	}
	slices.SortFunc(v.vms, func(a, b hcp.VM) int {
		return cmp.Or(larger(a.Flavor.Sizes(), b.Flavor.Sizes()), cmp.Compare(a.ID, b.ID))
	})
	return v, e.nameProjects(ctx, v, v.vms)
}

func onHost(host string) filter.Test {
	return filter.Test{Field: "host", Kind: filter.Name, Op: filter.Is, Text: host}
}

func larger(a, b hcp.Sizes) int {
	return cmp.Or(cmp.Compare(b.MemoryMiB, a.MemoryMiB), cmp.Compare(b.VCPUs, a.VCPUs))
}

// arriving returns the VMs whose migration or move has chosen the host, or may have.
func (e Env) arriving(ctx context.Context, v survey) (vms []hcp.VM, err error) {
	for _, kind := range []hcp.JobKind{hcp.JobMigrate, hcp.JobMove} {
		for _, state := range []hcp.JobState{hcp.JobQueued, hcp.JobRunning, hcp.JobWaiting, hcp.JobCancelling} {
			jobs, err := e.Store.ListJobs(ctx, persistence.JobFilter{Kind: kind, State: state, Page: persistence.Page{Limit: persistence.MaxLimit}})
			if err != nil {
				return nil, err
			}
			for _, j := range jobs {
				migrates, moves := j.Params.Migrate, j.Params.Move
				if migrates != nil && j.Cluster == v.Cluster && migrates.To.Host == v.Host ||
					moves != nil && moves.To.Cluster == v.Cluster && v.mayBeOnHost(moves.To.Host, j.CreatedAt) {
					k, err := e.Store.GetVM(ctx, "", string(j.VM))
					if err != nil {
						return nil, err
					}
					k.VM.Activity = kind // Its job may have ended since it was listed.
					vms = append(vms, k.VM)
				}
			}
		}
	}
	return vms, nil
}

func (e Env) listVMs(ctx context.Context, f persistence.VMFilter) (all []hcp.Known, err error) {
	for f.Page.Limit = persistence.MaxLimit; ; {
		rows, err := e.Store.ListVMs(ctx, f)
		if all = append(all, rows...); err != nil || len(rows) < f.Page.Limit {
			return all, err
		}
		last := rows[len(rows)-1].VM
		f.Page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: string(last.ID)}
	}
}

func (e Env) nameProjects(ctx context.Context, v survey, vms []hcp.VM) error {
	for _, vm := range vms {
		if v.projects[vm.Project] != "" {
			continue
		}
		record, err := e.Store.GetRecord(ctx, persistence.RecordProject, string(vm.Project))
		project := hcp.Project{Name: string(vm.Project)}
		if err == nil {
			err = json.Unmarshal(record.Body, &project)
		}
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return err
		}
		v.projects[vm.Project] = project.Name
	}
	return nil
}

func (v survey) entry(vm hcp.VM) v1.DrainVM {
	return v1.DrainVM{ID: vm.ID, Name: vm.Name, Project: vm.Project, ProjectName: v.projects[vm.Project], State: v1.DrainPlanned}
}

// unit is what migrates as a whole: one VM, or the VMs of a hard affinity group. They all have the same state.
type unit []v1.DrainVM

// hold keeps a unit on the host because of one of its VMs.
func (u unit) hold(cause v1.DrainVM) {
	for i, vm := range u {
		if u[i] = cause; vm.ID != cause.ID {
			reason := reasonGroup
			if cause.Reason == reasonNoCapacity { // The check was for the size of the whole group.
				reason = reasonNoCapacity
			}
			u[i] = because(vm, cause.State, reason, fmt.Sprintf("it must stay with %s of its affinity group: %s", cause.Name, cause.Message))
		}
	}
}

// units returns the selected VMs in the order of their migration, which is largest first.
func (v survey) units(selects func(hcp.VMID) bool) []unit {
	type sized struct {
		unit
		total hcp.Sizes
		busy  *v1.DrainVM
	}
	var all []*sized
	groups := map[hcp.PlacementGroupID]*sized{}
	for _, vm := range v.vms {
		if !selects(vm.ID) {
			continue
		}
		u := &sized{}
		if g := vm.Group; g != nil && g.Hard && g.Rule == hcp.RuleAffinity {
			u = cmp.Or(groups[g.ID], u)
			groups[g.ID] = u
		}
		if u.unit == nil {
			all = append(all, u)
		}
		u.unit, u.total = append(u.unit, v.entry(vm)), u.total.Plus(vm.Flavor.Sizes())
		if vm.Activity != "" {
			u.busy = new(because(v.entry(vm), v1.DrainWaiting, reasonBusy, fmt.Sprintf("its %s job has not finished", vm.Activity)))
		}
	}
	slices.SortStableFunc(all, func(a, b *sized) int { return larger(a.total, b.total) })
	units := make([]unit, len(all))
	for i, u := range all {
		if units[i] = u.unit; u.busy != nil {
			u.hold(*u.busy)
		}
	}
	return units
}
