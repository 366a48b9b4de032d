package sagatest

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func securityGroupWay() Way {
	return Way{hcp.JobSetSecurityGroups, "clear security groups", func(w *World) hcp.VMID {
		v := w.NewVM("web")
		// The NIC is on the default network, which every driver has.
		v.NICs, v.Networks = v.NICsOrDefault(), []string{"web"}
		v.NICs[0].Network, v.NICs[0].VPC = hcp.NetworkID(w.ground.newID(hcp.IDKindOf("subnet"))), "vpc_1"
		v.SetSecurityGroups(hcp.SecurityGroupChange{IDs: []string{"securitygroup_1"}, VPCs: []string{"vpc_1"}})
		w.expect(w.Command(CreateOf(v, true)))
		w.Settle()
		return v.ID
	}, func(w *World, id hcp.VMID) {
		w.expect(w.Command(hcp.Command{Verb: hcp.VerbSetSecurityGroups, VM: id, SecurityGroups: &hcp.SecurityGroupChange{}}))
	}, false}
}

// Sync implements resource.Syncer. It records the security groups that the store has for a VM.
func (p *process) Sync(ctx context.Context, id string) error {
	vm := hcp.VMID(id)
	_, err := through(p.spyOn(p.w.Cluster), vm, "Sync", true, nil, nil, func() (struct{}, error) {
		st, err := p.w.ground.Store.LoadVM(free(ctx), vm)
		p.w.enforced = &st.VM.SecurityGroups
		return struct{}{}, err
	})
	return err
}

// checkSecurityGroups requires that a change is kept whatever became of its job, and is in force if that succeeded.
func (w *World) checkSecurityGroups(v hcp.VM) (wrong []string) {
	for _, j := range w.JobsOf(v.ID) {
		isEnforced := w.enforced != nil && slices.Equal(*w.enforced, v.SecurityGroups)
		if j.Kind == hcp.JobSetSecurityGroups && (len(v.SecurityGroups) > 0 || j.State == hcp.JobSucceeded && !isEnforced) {
			wrong = append(wrong, fmt.Sprintf("%s has the security groups %v after a job that is %s; in force: %t", v.ID.Short(), v.SecurityGroups, j.State, isEnforced))
		}
	}
	return wrong
}
