package admission

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// CreateVM admits a request to create a VM, whose owner accepts or refuses it in one commit.
// The body of the response to a dry run is a v1.DryRun.
func (s *Service) CreateVM(ctx context.Context, a *Attempt, in v1.CreateVM) (answer hcp.Answer, err error) {
	p, err := s.resolve(ctx, a, in)
	if err != nil {
		return answer, err
	}
	return s.admitCreate(ctx, p)
}

// admitCreate applies the policies to a plan, places it and submits it.
func (s *Service) admitCreate(ctx context.Context, p *plan) (answer hcp.Answer, err error) {
	if err := s.applyPolicies(ctx, p); err != nil {
		return answer, err
	}
	if p.gpus, err = s.scanGPUs(ctx, p.Attempt, p.vm.Flavor.GPUPool, p.zones); err != nil {
		return answer, err
	}
	leaveNetworks, err := s.awaitNetworks(ctx, slices.DeleteFunc(p.autoNetworks(), func(name string) bool { return p.subnets[name] != nil }))
	if err != nil {
		return answer, err
	}
	defer leaveNetworks()
	defer p.endTurns()
	for {
		if err := s.allocate(ctx, p); err != nil {
			return answer, err
		}
		if err := s.reserve(ctx, p); err != nil {
			return answer, err
		}
		ranked, err := s.place(ctx, p)
		if err == nil {
			answer, err = s.submitCreate(ctx, p, ranked)
		}
		if err == nil || !s.shouldRetry(ctx, p, err, len(ranked) > 0) {
			return answer, err
		}
	}
}

// plan is a create that has been checked and resolved.
type plan struct {
	*Attempt
	in          v1.CreateVM
	vm          hcp.VM
	image       hcp.Image
	zones       []hcp.Zone // where it may go
	requires    []hcp.Capability
	userData    []byte
	labels      map[string]string // of the place
	outlook     v1.Placement      // of the last look for a place
	request     hcp.PlaceRequest  // likewise
	networks    map[hcp.ZoneID]map[string]hcp.Network
	mayTake     bool                          // the project had something reserved for such a VM
	reserved    *catalog.Row[hcp.Reservation] // that the create takes from; nil: none
	reservedFor int                           // how many such VMs all reservations of the project hold

	subnets       map[string]*subnet // by their names in vm.Networks
	keepsNetworks bool               // The networks are those of a clone's source, whose subnets are given by ID.

	allocated map[hcp.NetworkID]string // the proposed automatic addresses
	racesLost int                      // for an automatic address

	gpus gpuScan
	near *volumePlace // of a volume that it must be able to attach, or nil

	source  *hcp.Known         // of a clone; nil otherwise
	restore *hcp.RestoreBackup // likewise
	// pools has the clusters with all storage classes that a restore needs, and their pools by class. It is nil if it needs none.
	pools map[hcp.ClusterID]map[string]string

	tries int // placements so far
	// The functions that end its turns in the placement group, the GPU pool and the reservations; nil while it has none.
	leaveGroup, leaveGPUs, leaveReservations func()
}

// isCopy reports whether the VM gets its disks from something other than an image.
func (p *plan) isCopy() bool { return p.source != nil || p.restore != nil }

const (
	// PlaceTries bounds the placements of a request whose clusters turn out to be full.
	PlaceTries = 3
	// RaceTries bounds the attempts of a request that another node beats to a host or a reservation.
	// In each of them, some request succeeds.
	RaceTries = 50
)

// shouldRetry reports whether a refused create may succeed with another placement or reservation.
func (s *Service) shouldRetry(ctx context.Context, p *plan, refusal error, wasPlaced bool) bool {
	if s.lostAddress(ctx, p, refusal) {
		p.racesLost++
		return p.racesLost < RaceTries
	}
	if hcp.AsError(refusal).Reason == hcp.ReasonGPUTaken { // Each lost race leaves fewer devices, so this ends.
		return ctx.Err() == nil
	}
	p.tries++
	e, tries := hcp.AsError(refusal), PlaceTries
	if p.vm.Group != nil {
		tries = RaceTries
	}
	switch {
	case p.reserved != nil && isMoved(refusal): // Another node took from the same reservation.
		return p.tries < RaceTries
	case wasPlaced && e.Code == hcp.CodeNoCapacity && p.tries < tries:
		return true
	case p.mayTake, e.Code != hcp.CodeNoCapacity && e.Code != hcp.CodeQuotaExceeded && e.Reason != hcp.ReasonZoneAway:
		return false
	}
	// What is missing may have been reserved for the project a moment ago, on another node.
	s.Catalog.Reservations.Forget()
	p.tries = 0
	return s.lookForReserved(ctx, p) == nil && p.mayTake
}

// submitCreate asks the owners in order of rank. Only a cluster that turned out full
// makes it ask the next: whoever refuses for another reason, or does not answer,
// may have accepted, and a second VM must not come of it.
func (s *Service) submitCreate(ctx context.Context, p *plan, ranked []hcp.Candidate) (hcp.Answer, error) {
	const most = 3
	if p.vm.Group != nil {
		ranked = ranked[:1] // The second choice depends on which VMs joined the group meanwhile.
	}
	if len(p.userData) > 0 && p.vm.UserData == nil {
		var err error
		if p.vm.UserData, err = s.Sealer.Seal(p.userData, hcp.UserDataContext(p.vm.ID)); err != nil {
			return hcp.Answer{}, hcp.Errorf(hcp.CodeInternal, "seal", "the user data could not be encrypted").WithCause(err)
		}
	}
	var full error
	var cloneOf hcp.VMID
	if p.source != nil {
		cloneOf = p.source.VM.ID
	}
	p.LRN = hcp.LRNOfVM(ranked[0].Zone.Region, p.vm.Project, p.vm.ID)
	for n, at := range ranked {
		if n == most {
			break
		}
		vm := p.vm
		vm.Region, vm.Zone, vm.ZoneName = at.Zone.Region, at.Zone.ID, at.Zone.Name
		vm.GoTo(p.site(at))
		vm.Volumes = p.volumesOn(at.Cluster)
		answer, err := s.Send(ctx, p.Attempt, hcp.Command{Verb: hcp.VerbCreate, Cluster: at.Cluster, VM: vm.ID,
			Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes(), CloneOf: cloneOf, Backup: p.restore, Start: vm.Desired.Power == hcp.PowerRunning,
				Crowd: p.crowd(at), Reserved: p.use(at), Elsewhere: p.elsewhere(at, ranked[n+1:]), Why: p.outlook.String()}})
		switch {
		case hcp.IsCode(err, hcp.CodeNoCapacity):
			full = err
			s.Catalog.Infra.Forget()
			continue
		case err != nil:
			return hcp.Answer{}, err
		case p.DryRun && p.isCopy():
			return answer, nil
		}
		if p.DryRun {
			return s.foreseen(ctx, p, at)
		}
		if !p.isHeld(at.Cluster) {
			s.Catalog.Infra.Took(at.Cluster, vm.Flavor.Sizes())
		}
		return answer, nil
	}
	return hcp.Answer{}, full
}
