package api

import (
	"context"
	"encoding/base64"
	"fmt"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/sshkey"
)

// MaxUserData is the most user data a VM takes, in bytes.
const MaxUserData = 64 << 10

// plan is a create that has been checked and resolved.
type plan struct {
	in          v1.CreateVM
	vm          hcp.VM
	image       hcp.Image
	zones       []hcp.Zone // where it may go
	requires    []hcp.Capability
	userData    []byte
	labels      map[string]string // of the place
	outlook     v1.Placement      // of the last look for a place
	networks    map[hcp.ZoneID]map[string]hcp.Network
	mayTake     bool                  // the project had something reserved for such a VM
	reserved    *row[hcp.Reservation] // that the create takes from; nil: none
	reservedFor int                   // how many such VMs all reservations of the project hold
}

// createVM resolves names to pins, chooses a cluster and hands the VM to its
// owner, who accepts or refuses it in one commit.
func (s *Server) createVM(c *call) (answer, error) {
	var in v1.CreateVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.create(c, in)
}

func (s *Server) create(c *call, in v1.CreateVM) (answer, error) {
	p, err := s.plan(c, in)
	if err != nil {
		return answer{}, err
	}
	if err := s.allowedZones(c, p); err != nil {
		return answer{}, err
	}
	if len(p.userData) > 0 {
		if p.vm.UserData, err = s.Sealer.Seal(p.userData, hcp.UserDataContext(p.vm.ID)); err != nil {
			return answer{}, hcp.Errorf(hcp.CodeInternal, "seal", "the user data could not be encrypted").WithCause(err)
		}
	}
	if p.vm.Group != nil {
		return s.createInGroup(c, p)
	}
	return s.createSomewhere(c, p, placeTries)
}

// placeTries bounds how often a create looks for a place anew when those that seemed to
// have room were full: one that seemed full may have the last room.
const placeTries = 3

// createSomewhere takes from a reservation where there is one. A refusal may be for want of
// what another node has reserved a moment ago: then it looks again.
func (s *Server) createSomewhere(c *call, p *plan, tries int) (answer, error) {
	if err := s.lookForReserved(c, p); err != nil {
		return answer{}, err
	}
	a, err := s.createInTurn(c, p, tries)
	isFull := hcp.IsCode(err, hcp.CodeNoCapacity) || hcp.IsCode(err, hcp.CodeQuotaExceeded) || err != nil && hcp.AsError(err).Reason == hcp.ReasonZoneAway
	if p.mayTake || !isFull {
		return a, err
	}
	s.reservations.forget()
	if lookErr := s.lookForReserved(c, p); lookErr != nil || !p.mayTake {
		return a, err
	}
	return s.createInTurn(c, p, tries)
}

func (s *Server) createInTurn(c *call, p *plan, tries int) (answer, error) {
	if p.mayTake {
		release, err := s.awaitReserved(c)
		if err != nil {
			return answer{}, err
		}
		defer release()
	}
	for try := 1; ; try++ {
		if err := s.findReserved(c, p); err != nil {
			return answer{}, err
		}
		ranked, err := s.place(c.ctx, p)
		if err != nil {
			return answer{}, err
		}
		if p.vm.Group != nil {
			ranked = ranked[:1] // where the next is best depends on who got in meanwhile
		}
		a, err := s.createOn(c, p, ranked)
		switch {
		case p.reserved != nil && isMoved(err) && try < groupTries: // another node took from the same reservation
		case !hcp.IsCode(err, hcp.CodeNoCapacity) || try >= tries:
			return a, err
		}
	}
}

// createOn asks the owners in order of rank. Only a cluster that turned out full
// makes it ask the next: whoever refuses for another reason, or does not answer,
// may have accepted, and a second VM must not come of it.
func (s *Server) createOn(c *call, p *plan, ranked []hcp.Candidate) (answer, error) {
	const most = 3
	var full error
	c.target = hcp.LRNOfVM(ranked[0].Zone.Region, p.vm.Project, p.vm.ID)
	for n, at := range ranked {
		if n == most {
			break
		}
		vm := p.vm
		vm.Region, vm.Zone, vm.ZoneName = at.Zone.Region, at.Zone.ID, at.Zone.Name
		vm.GoTo(p.site(at))
		a, err := s.do(c, hcp.Command{Verb: hcp.VerbCreate, Cluster: at.Cluster, VM: vm.ID,
			Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes(), Start: vm.Desired.Power == hcp.PowerRunning,
				Crowd: at.Seat.Crowd, Reserved: p.use(at.Cluster), Elsewhere: p.elsewhere(at, ranked[n+1:]), Why: p.outlook.String()}})
		switch {
		case hcp.IsCode(err, hcp.CodeNoCapacity):
			full = err
			s.infra.forget()
			continue
		case err != nil:
			return answer{}, err
		}
		if c.isDryRun {
			return s.foreseen(c, p, at)
		}
		if !p.isHeld(at.Cluster) {
			s.infra.took(at.Cluster, vm.Flavor.Sizes())
		}
		return c.accepted(a), nil
	}
	return answer{}, full
}

// place ranks the clusters; it refuses only on a picture it has just taken.
func (s *Server) place(ctx context.Context, p *plan) ([]hcp.Candidate, error) {
	for _, fresh := range []bool{false, true} {
		pic, err := s.infra.get(ctx, fresh)
		if err != nil {
			return nil, err
		}
		req, err := s.placeRequest(ctx, p)
		if err != nil {
			return nil, err
		}
		ranked, rejected := hcp.Place(req, p.candidates(pic))
		p.outlook = outlookOf(ranked, rejected)
		if len(ranked) > 0 {
			p.heldFirst(ranked)
			return ranked, nil
		}
		if fresh {
			return nil, hcp.PlaceRefusal(rejected)
		}
		// The picture may be old, and so may the image's artefacts.
		row, err := s.images.fresh(ctx, string(p.image.ID))
		if err != nil {
			return nil, err
		}
		p.image = row.value
	}
	panic("unreachable")
}

// candidates are the places of the picture, as the create finds them.
func (p *plan) candidates(pic *picture) []hcp.Candidate {
	candidates := pic.candidates(p.zones)
	for i := range candidates {
		candidates[i].Networks = p.networks[candidates[i].Zone.ID]
		if p.isHeld(candidates[i].Cluster) {
			candidates[i].Claimed = candidates[i].Claimed.Minus(p.vm.Flavor.Sizes())
		}
	}
	return candidates
}

// plan checks everything that can be checked without the owner.
func (s *Server) plan(c *call, in v1.CreateVM) (*plan, error) {
	now := c.now()
	p := &plan{in: in}
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return nil, err
	}
	image, err := c.imageIn(in.Image, "/image")
	if err != nil {
		return nil, err
	}
	flavor, err := findIn(c, s.flavors, in.Flavor, "flavor", "/flavor")
	if err != nil {
		return nil, err
	}
	if p.zones, err = s.zonesOf(c, in.Zone); err != nil {
		return nil, err
	}
	switch {
	case image.State == hcp.ImageRetired:
		return nil, hcp.Errorf(hcp.CodeConflict, "image_retired", "the image is retired and cannot be used for new VMs").WithHint("choose another image")
	case flavor.Retired:
		return nil, hcp.Errorf(hcp.CodeConflict, "flavor_retired", "the flavor is retired and cannot be used for new VMs").WithHint("choose another flavor")
	case flavor.VCPUs <= 0 || flavor.MemoryMiB <= 0 || flavor.DiskGiB <= 0:
		return nil, badField("/flavor", "flavor_too_small", "the flavor has no vCPU, memory or disk")
	case flavor.DiskGiB < image.MinDisk:
		return nil, badField("/flavor", "flavor_too_small", "the flavor's disk is smaller than the image's minimum")
	case flavor.MemoryMiB < image.MinMemory:
		return nil, badField("/flavor", "flavor_too_small", "the flavor's memory is less than the image's minimum")
	}
	if err := hcp.CheckLabels(in.Labels); err != nil {
		return nil, err
	}
	keys, err := sshKeys(in.SSHKeys)
	if err != nil {
		return nil, err
	}
	if p.userData, err = userData(in); err != nil {
		return nil, err
	}
	expires, err := c.expiry(in.ExpiresAt)
	if err != nil {
		return nil, err
	}
	p.image, p.labels = image, in.PlaceLabels
	p.requires = needsOf(image)
	power := in.Power
	if power == "" {
		power = hcp.PowerRunning
	}
	vmID := id[hcp.VMID](s, hcp.KindVM)
	p.vm = hcp.VM{
		ID: vmID, Name: name, Org: c.project.Org, Project: c.project.ID, Owner: c.identity.Subject,
		Lifecycle: hcp.LifecycleCreating, Power: hcp.PowerStopped, Desired: hcp.Desired{Power: power},
		Image:    hcp.ImagePin{ID: image.ID, Name: image.Name, Version: image.Version, SHA256: image.SHA256, Firmware: image.Firmware, OS: image.OS},
		Flavor:   flavor.Pin(),
		Hostname: hcp.Hostname(name, image.OS), ProviderName: hcp.ProviderName(name, vmID),
		SSHKeys: keys, Networks: in.Networks, Labels: in.Labels, Description: in.Description,
		DeletionProtection: in.DeletionProtection, ExpiresAt: expires, Generation: 1, CreatedAt: now, UpdatedAt: now,
		AutoRestart: in.AutoRestart == nil || *in.AutoRestart,
	}
	if err := s.checkNetworks(c, p); err != nil {
		return nil, err
	}
	return p, s.joinGroup(c, p)
}

// findIn resolves a reference in a body; the error names the field.
func findIn[T any](c *call, t *table[T], value, typ, pointer string) (T, error) {
	var none T
	ref, err := c.ref(value, typ)
	if err == nil {
		var r row[T]
		if r, err = t.find(c.ctx, ref); err == nil {
			return r.value, nil
		}
	}
	return none, inField(err, pointer)
}

// inField names the field that a refusal is about.
func inField(err error, pointer string) error {
	e := hcp.AsError(err)
	if e == nil || e.Code != hcp.CodeNotFound && e.Code != hcp.CodeInvalidRequest {
		return err
	}
	named := *e
	named.Fields = []hcp.FieldError{{Pointer: pointer, Reason: e.Reason, Detail: e.Message}}
	return &named
}

func (s *Server) zonesOf(c *call, zone string) ([]hcp.Zone, error) {
	if zone != "" {
		z, err := findIn(c, s.zones, zone, "zone", "/zone")
		return []hcp.Zone{z}, err
	}
	rows, err := s.zones.list(c.ctx)
	if err != nil {
		return nil, err
	}
	zones := make([]hcp.Zone, 0, len(rows))
	for _, r := range rows {
		zones = append(zones, r.value)
	}
	return zones, nil
}

func userData(in v1.CreateVM) ([]byte, error) {
	data, pointer := []byte(in.UserData), "/user_data"
	if in.UserDataBase64 != "" {
		if in.UserData != "" {
			return nil, badField("/user_data_base64", "not_both", "only one of user_data and user_data_base64 can be given")
		}
		pointer = "/user_data_base64"
		var err error
		if data, err = base64.StdEncoding.Strict().DecodeString(in.UserDataBase64); err != nil {
			return nil, badField(pointer, "wrong_format", "the user data is not valid base64")
		}
	}
	if len(data) > MaxUserData {
		e := hcp.AsError(badField(pointer, "user_data_too_large", "the user data is larger than 65536 bytes"))
		return nil, e.WithDetail("limit", MaxUserData)
	}
	return data, nil
}

// maxSSHKeys is also the maxItems of CreateVM.SSHKeys, which counts entries rather than keys.
const maxSSHKeys = 32

// sshKeys returns the keys in the entries of a request.
func sshKeys(entries []string) (all []string, err error) {
	for i, entry := range entries {
		keys, err := sshkey.Parse([]byte(entry))
		if err != nil {
			return nil, badField("/ssh_keys", "invalid_ssh_key", fmt.Sprintf("entry %d of ssh_keys: %v", i+1, err))
		}
		all = append(all, keys...)
	}
	if len(all) > maxSSHKeys {
		return nil, badField("/ssh_keys", "invalid_ssh_key", fmt.Sprintf("there are %d SSH keys; the maximum is %d", len(all), maxSSHKeys))
	}
	return all, nil
}
