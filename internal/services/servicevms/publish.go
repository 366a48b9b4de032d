package servicevms

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// see reads a hidden part of a project's resource. id may be empty.
func see(ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName, id string) (kind.Seen, error) {
	if id == "" {
		return kind.Seen{}, nil
	}
	return kind.See(ctx, store, resource.Part{Project: project.System(), Kind: kindName, ID: id})
}

// measureVolumes declares the size that each volume has accepted, so that a growth which was refused blocks no later job.
func (s *State) measureVolumes(ctx context.Context, store persistence.Store, project hcp.ProjectID, idOf func(kind.Slot) string) error {
	for i, m := range s.Members {
		seen, err := see(ctx, store, project, volumes.KindVolume, idOf(m.volumeSlot()))
		if err != nil {
			return err
		}
		if seen.Exists() {
			volume, err := kind.Decode[volumes.Spec, volumes.Status](*seen.Resource)
			if err != nil {
				return err
			}
			s.Members[i].StorageGiB = volume.Spec.SizeGiB
		}
	}
	return nil
}

// publish puts the present VMs and the allowed ranges in the documents, and renews the certificates that are due.
func (g Group[S, T, C]) publish(ctx context.Context, o *kind.Object[S, T]) (View, error) {
	_, state := g.Of(o)
	return hubOf(o.Job).amend(ctx, o.ID, func(d *dossier, v View) error {
		if !v.Exists() {
			if err := g.found(ctx, o, d, v); err != nil {
				return err
			}
		}
		state.CA = d.Authority.Certificate
		seats, err := g.seats(ctx, o, d.roster)
		if err != nil {
			return asStepError(err)
		}
		d.Seats = seats
		return d.certify(v.now)
	})
}

// found gives a new group its secrets and its first configuration.
func (g Group[S, T, C]) found(ctx context.Context, o *kind.Object[S, T], d *dossier, v View) error {
	initial, initialErr := g.Initial(ctx, o)
	authority, err := NewAuthority(o.ID, v.now)
	if err := cmp.Or(initialErr, err); err != nil {
		return err
	}
	_, state := g.Of(o)
	*d = dossier{Service: g.in(state).Service, Secret: rand.Text(), Authority: authority, Certificates: map[string]KeyPair{}}
	if state.Offering == "" {
		d.Simulation = &Simulation{}
	}
	return g.edit(d, v, func(desired *Desired[C]) { *desired = initial })
}

// seats returns those of the present VMs. A member without one keeps its seat, so that its peers still count it.
func (g Group[S, T, C]) seats(ctx context.Context, o *kind.Object[S, T], before roster) (seats []seat, _ error) {
	spec, state := g.Of(o)
	addresses := map[string]string{}
	for _, name := range g.VirtualIPs {
		ip, err := networking.Get[networking.VirtualIPSpec, networking.VirtualIPStatus](ctx, o.Job.Store, o.Project.System(),
			networking.KindVirtualIP, o.PartID(AddressSlot(name)))
		if err != nil {
			return nil, err
		}
		addresses[name] = ip.Status.IPAddress
	}
	state.VirtualIPs = addresses
	if len(spec.AllowedCIDRs) == 0 {
		spec.AllowedCIDRs = []string{state.CIDR}
	}
	for _, m := range state.Members {
		seen, err := see(ctx, o.Job.Store, o.Project, kind.VM, o.PartID(m.vmSlot()))
		if err != nil {
			return nil, err
		}
		s := before.seatOf(m.Name)
		if seen.IsWhole() && seen.VM.VM.ID != s.VM && (g.isPair || len(seen.VM.VM.Volumes) > 0) {
			vm := seen.VM.VM
			nic := vm.NICs[len(vm.NICs)-1]
			s = seat{
				Name:      m.Name,
				VM:        vm.ID,
				TokenHash: hashOf(m.token(spec.Secret)),
				Network:   protocol.Network{MAC: nic.MAC, Address: nic.Address, Gateway: nic.Gateway, MTU: nic.MTU},
			}
			if !g.isPair {
				s.VolumeSerial = hcp.VolumeSerial(string(vm.Volumes[0].ID))
			}
		}
		s.Network.VirtualIPs, s.Network.Ports, s.Network.AllowedCIDRs = addresses, g.in(state).Ports, spec.AllowedCIDRs
		seats = append(seats, s)
	}
	return seats, nil
}

func (s seat) needsCertificate(now time.Time) bool { return now.Sub(s.CertifiedAt) > renewAfter }

func (d *dossier) certify(now time.Time) (err error) {
	for i, s := range d.Seats {
		if s.needsCertificate(now) && err == nil {
			d.Seats[i].CertifiedAt = now
			d.Certificates[s.Name], err = d.Authority.certify(s, now)
		}
	}
	return err
}
