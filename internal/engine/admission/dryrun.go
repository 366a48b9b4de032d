package admission

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// foreseen says what the create would do, once its owner has validated it for that cluster.
func (s *Service) foreseen(ctx context.Context, p *plan, at hcp.Candidate) (hcp.Answer, error) {
	if p.Ahead > 0 {
		if err := s.roomForAll(ctx, p); err != nil {
			return hcp.Answer{}, err
		}
	}
	quota, err := s.foreseenQuota(ctx, p)
	if err != nil {
		return hcp.Answer{}, s.withBin(ctx, p.Attempt, hcp.AsError(err))
	}
	body, err := json.Marshal(v1.DryRun{Hostname: p.vm.Hostname, Zone: at.Zone.Name, Region: at.Zone.Region,
		Image:  hcp.ImagePinView{ID: p.image.ID, Name: p.image.Name, Version: p.image.Version, SHA256: p.image.SHA256},
		Flavor: hcp.FlavorView(p.vm.Flavor), Quota: quota, Capabilities: hcp.Offer(at.Capabilities), Placement: p.outlook})
	return hcp.Answer{Status: http.StatusOK, Body: body, DryRun: true}, err
}

// roomForAll refuses a VM of many that would find no place behind those before it.
func (s *Service) roomForAll(ctx context.Context, p *plan) error {
	pic, err := s.Catalog.Infra.Get(ctx, false)
	if err != nil {
		return err
	}
	req, err := s.placeRequest(ctx, p)
	if err != nil {
		return err
	}
	candidates, err := s.withGPUs(ctx, p.gpus, p.candidates(pic))
	if err != nil {
		return err
	}
	for i, at := range candidates {
		if p.isHeld(at.Cluster) {
			for range p.reserved.Value.Left[at.Cluster] - 1 { // One VM's capacity has been released already.
				candidates[i].Claimed = candidates[i].Claimed.Minus(p.reserved.Value.Flavor.Sizes())
			}
		}
	}
	if f := hcp.Foresee(req, candidates, p.Ahead+1); f.Fits <= p.Ahead {
		return p.refusal(f.Rejected)
	}
	return nil
}

// foreseenQuota is the use as it would be with the VM and those of the call before it, or the
// refusal. What the VM takes from a reservation counts already.
func (s *Service) foreseenQuota(ctx context.Context, p *plan) ([]v1.QuotaSubject, error) {
	vm, from := p.vm, p.reserved
	uses, err := s.Store.Quota(ctx, hcp.SubjectsOf(vm.Org, vm.Project, vm.Owner))
	if err != nil {
		return nil, err
	}
	vm.Runs = vm.Desired.Power == hcp.PowerRunning
	holds, out := vm.Holds(), []v1.QuotaSubject{}
	for _, u := range uses {
		vms := p.Ahead + 1
		if from != nil && slices.Contains(from.Value.Subjects(), u.Subject) {
			vms = max(0, vms-p.reservedFor)
		}
		q := v1.QuotaSubject{Scope: u.Subject.Scope, ID: u.Subject.ID, Lines: []hcp.QuotaLine{}}
		for _, l := range u.Lines {
			more := int64(vms) * holds[l.Resource]
			if reserved := p.Ahead + 1 - vms; reserved > 0 && l.Resource == hcp.ResourceStorageGiB { // A larger boot disk is not reserved.
				more += int64(reserved * (vm.Flavor.DiskGiB - from.Value.Flavor.DiskGiB))
			}
			if !l.Limit.Allows(l.Used, more) {
				return nil, hcp.QuotaRefusal(u.Subject, l.Resource, l.Limit, l.Used, more)
			}
			l.Used += more
			q.Lines = append(q.Lines, l)
		}
		out = append(out, q)
	}
	return out, nil
}

// QuotaWith returns the quota usage as it would be with one more VM, or the refusal.
func (s *Service) QuotaWith(ctx context.Context, vm hcp.VM) ([]v1.QuotaSubject, error) {
	return s.foreseenQuota(ctx, &plan{Attempt: &Attempt{}, vm: vm})
}
