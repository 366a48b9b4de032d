package admission

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// resolve checks everything that can be checked without the owner.
func (s *Service) resolve(ctx context.Context, a *Attempt, in v1.CreateVM) (*plan, error) {
	now := s.Clock.Now()
	p := &plan{Attempt: a, in: in}
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return nil, err
	}
	found, err := s.Catalog.Image(ctx, a.In, in.Image)
	if hcp.IsCode(err, hcp.CodeNotFound) && a.isOfPart() {
		found, err = s.Catalog.PublishedImage(ctx, a.In.SystemProject(), in.Image)
	}
	if err != nil {
		return nil, catalog.InField(err, "/image")
	}
	image := found.Value
	flavor, err := s.Catalog.Flavors.Resolve(ctx, a.In.ID, in.Flavor, "flavor", "/flavor")
	if err != nil {
		return nil, err
	}
	if p.zones, err = s.zonesOf(ctx, a, in.Zone); err != nil {
		return nil, err
	}
	switch {
	case image.State == hcp.ImageRetired:
		return nil, hcp.Errorf(hcp.CodeConflict, "image_retired", "the image is retired and cannot be used for new VMs").WithHint("choose another image")
	case flavor.Retired:
		return nil, flavorRetired()
	case flavor.VCPUs <= 0 || flavor.MemoryMiB <= 0 || flavor.DiskGiB <= 0:
		return nil, hcp.InvalidField("/flavor", "flavor_too_small", "the flavor has no vCPU, memory or disk")
	case flavor.MemoryMiB < image.MinMemory:
		return nil, hcp.InvalidField("/flavor", "flavor_too_small", "the flavor's memory is less than the image's minimum")
	}
	if flavor.DiskGiB, err = bootDiskGiB(in.DiskGiB, flavor, image); err != nil {
		return nil, err
	}
	if err := hcp.CheckLabels(in.Labels); err != nil {
		return nil, err
	}
	keys, err := s.sshKeys(ctx, a.In.ID, in.SSHKeys)
	if err != nil {
		return nil, err
	}
	if p.userData, err = userData(in); err != nil {
		return nil, err
	}
	expires, err := Expiry(in.ExpiresAt, now)
	if err != nil {
		return nil, err
	}
	p.image, p.labels = image, in.PlaceLabels
	p.requires = catalog.NeedsOf(image)
	power := in.Power
	if power == "" {
		power = hcp.PowerRunning
	}
	vmID := hcp.VMID(a.ID)
	if vmID == "" {
		vmID = hcp.VMID(s.IDs.New(hcp.KindVM))
	}
	p.vm = hcp.VM{
		ID: vmID, Name: name, Org: a.In.Org, Project: a.In.ID, Owner: a.Creator(), Parent: a.Call.Parent.Owner(),
		Lifecycle: hcp.LifecycleCreating, Power: hcp.PowerStopped, Desired: hcp.Desired{Power: power},
		Image:    image.Pin(""), // Placement adds the artifact.
		Flavor:   flavor.Pin(),
		Hostname: hcp.Hostname(name, image.OS), ProviderName: hcp.ProviderName(name, vmID),
		SSHKeys: keys, Networks: in.Networks, Labels: in.Labels, Description: in.Description,
		DeletionProtection: in.DeletionProtection, ExpiresAt: expires, Generation: 1, CreatedAt: now, UpdatedAt: now,
		AutoRestart: in.AutoRestart == nil || *in.AutoRestart, NoPortSecurity: in.PortSecurity != nil && !*in.PortSecurity,
	}
	if err := s.choosePlatform(ctx, p); err != nil {
		return nil, err
	}
	p.useInstaller()
	if err := s.checkNetworks(ctx, p); err != nil {
		return nil, err
	}
	if err := s.joinSecurityGroups(ctx, p); err != nil {
		return nil, err
	}
	return p, s.joinGroup(ctx, p)
}

func flavorRetired() error {
	return hcp.Errorf(hcp.CodeConflict, "flavor_retired", "the flavor is retired and cannot be used for new VMs").WithHint("choose another flavor")
}

// bootDiskGiB returns the size of a new VM's boot disk, which is the flavor's unless a larger one is requested.
func bootDiskGiB(requested int, flavor hcp.Flavor, image hcp.Image) (int, error) {
	switch least := max(flavor.DiskGiB, image.MinDisk); {
	case requested == 0 && flavor.DiskGiB < least:
		return 0, hcp.AsError(hcp.InvalidField("/flavor", "flavor_too_small", "the flavor's disk is smaller than the image's minimum")).
			WithHint(fmt.Sprintf("choose a larger flavor, or request a boot disk of at least %d GiB with --disk or disk_gib", least))
	case requested == 0:
		return flavor.DiskGiB, nil
	case requested < least || requested > maxDiskGiB:
		return 0, hcp.InvalidField("/disk_gib", "out_of_range", fmt.Sprintf("with this flavor and image, the boot disk must be from %d to %d GiB", least, maxDiskGiB))
	}
	return requested, nil
}

const maxDiskGiB = 65536

func (s *Service) zonesOf(ctx context.Context, a *Attempt, zone string) ([]hcp.Zone, error) {
	if zone != "" {
		z, err := s.Catalog.Zones.Resolve(ctx, a.In.ID, zone, "zone", "/zone")
		return []hcp.Zone{z}, err
	}
	rows, err := s.Catalog.Zones.List(ctx)
	if err != nil {
		return nil, err
	}
	zones := make([]hcp.Zone, 0, len(rows))
	for _, r := range rows {
		zones = append(zones, r.Value)
	}
	return zones, nil
}

// joinGroup resolves the placement group of a create.
func (s *Service) joinGroup(ctx context.Context, p *plan) error {
	if err := hcp.CheckLabels(p.labels); err != nil {
		return err
	}
	if p.in.PlacementGroup == "" {
		return nil
	}
	r, err := s.Catalog.Group(ctx, p.In.ID, p.in.PlacementGroup)
	if err != nil {
		e := *hcp.AsError(err)
		e.Fields = []hcp.FieldError{{Pointer: "/placement_group", Reason: e.Reason, Detail: e.Message}}
		return &e
	}
	pin := r.Value.Pin()
	p.vm.Group, p.requires = &pin, append(p.requires, pin.Needs()...)
	return nil
}

// MaxUserData is the most user data that a VM takes, in bytes.
const MaxUserData = 64 << 10

func userData(in v1.CreateVM) ([]byte, error) {
	data, pointer := []byte(in.UserData), "/user_data"
	if in.UserDataBase64 != "" {
		if in.UserData != "" {
			return nil, hcp.InvalidField("/user_data_base64", "not_both", "only one of user_data and user_data_base64 can be given")
		}
		pointer = "/user_data_base64"
		var err error
		if data, err = base64.StdEncoding.Strict().DecodeString(in.UserDataBase64); err != nil {
			return nil, hcp.InvalidField(pointer, "wrong_format", "the user data is not valid base64")
		}
	}
	if len(data) > MaxUserData {
		e := hcp.AsError(hcp.InvalidField(pointer, "user_data_too_large", "the user data is larger than 65536 bytes"))
		return nil, e.WithDetail("limit", MaxUserData)
	}
	return data, nil
}

// Expiry reads when a VM is to end; empty: never.
func Expiry(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := scalar.Time(text)
	switch {
	case err != nil:
		return at, hcp.InvalidField("/expires_at", "wrong_format", "expires_at: "+err.Error())
	case !at.After(now):
		return at, hcp.InvalidField("/expires_at", "in_the_past", "expires_at must be in the future")
	}
	return at.UTC(), nil
}
