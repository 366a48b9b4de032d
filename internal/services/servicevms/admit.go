package servicevms

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/persistence"
)

// Admit validates the fields that all groups have, and normalizes the allowed ranges in place.
func (s Spec) Admit() error {
	switch {
	case s.Members != 1 && s.Members != MaxMembers:
		return hcp.InvalidField("/members", "out_of_range", "members must be 1 or 3")
	case s.StorageGiB < 1:
		return hcp.InvalidField("/storage_gib", "out_of_range", "storage_gib must be at least 1")
	case s.MaxStorageGiB < s.StorageGiB:
		return hcp.InvalidField("/max_storage_gib", "out_of_range", "max_storage_gib must be at least storage_gib")
	}
	return s.admitCommon()
}

func (s Spec) admitCommon() error {
	if _, isWindow := parseWindow(s.MaintenanceWindow); !isWindow {
		return hcp.InvalidField("/maintenance_window", "invalid_window", "maintenance_window must be a day and a time in UTC, such as sun:03:00")
	}
	return AdmitCIDRs("allowed_cidrs", s.AllowedCIDRs)
}

// AdmitCIDRs validates the IPv4 ranges of a field, and normalizes them in place.
func AdmitCIDRs(field string, ranges []string) error {
	for i, text := range ranges {
		cidr, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil || !cidr.Addr().Is4() || cidr != cidr.Masked() {
			return hcp.InvalidField("/"+field, "invalid_cidr",
				"each of "+field+" must be an IPv4 range without host bits, such as 10.0.1.0/24 or 10.0.1.5/32")
		}
		ranges[i] = cidr.String()
	}
	return nil
}

// Prepare is part of the kind's Prepare. It refuses what a job would find out only after it has taken a member away.
func (g Group[S, T, C]) Prepare(ctx context.Context, o *kind.Object[S, T], env kind.Env) error {
	spec, state := g.Of(o)
	var stored Spec
	if o.Stored != nil {
		stored, _ = g.Of(&kind.Object[S, T]{Spec: *o.Stored})
	} else if err := g.place(ctx, o, env); err != nil {
		return err
	}
	if state.Offering != "" {
		env.Connect(hcp.EdgeBelongsTo, state.Offering)
	}
	if err := state.measureVolumes(ctx, env.Store, o.Project, o.PartID); err != nil {
		return err
	}
	if has := state.StorageGiB(); spec.StorageGiB < min(stored.StorageGiB, has) {
		return hcp.InvalidField("/storage_gib", "cannot_shrink", fmt.Sprintf("the volumes have %d GiB, and cannot shrink", has))
	}
	if o.Stored == nil || spec.Flavor != stored.Flavor {
		flavor, err := catalog.Ref(ctx, env.Store, o.Project, spec.Flavor, "flavor")
		if spec.Flavor == "" {
			flavor, err = g.smallestFlavor(ctx, env.Store, state)
		}
		if err == nil {
			state.Wanted, err = g.ShapeOf(ctx, env.Store, state, state.Proven.Image, flavor)
		}
		if err != nil {
			return err
		}
	} else if o.ObservedGeneration == o.Generation { // Otherwise it continues a resize that has failed.
		state.Wanted = Shape{}
	}
	return checkQuota(ctx, env.Store, o, spec, state)
}

func (g Group[S, T, C]) place(ctx context.Context, o *kind.Object[S, T], env kind.Env) error {
	spec, state := g.Of(o)
	subnet, err := networking.Get[networking.SubnetSpec, networking.SubnetStatus](ctx, env.Store, o.Project,
		networking.KindSubnet, spec.Subnet)
	if err != nil {
		return err
	}
	if !subnet.Spec.CIDRs()[0].Addr().Is4() {
		return hcp.InvalidField("/subnet", "needs_ipv4", "the subnet must have an IPv4 range")
	}
	state.Zone, state.CIDR = hcp.ZoneID(subnet.Status.ZoneID), subnet.Spec.CIDR
	state.Variant = spec.Variant
	found, err := findSite(ctx, env.Store, g.in(state).Service, state.Zone, "")
	state.Offering = found.id
	for i := range spec.Members {
		state.Members = append(state.Members, memberState{Name: fmt.Sprint("m", i+1)})
	}
	return err
}

func (r Role[C]) siteOf(ctx context.Context, store persistence.Store, state *State) (site, error) {
	if state.Offering == "" {
		return simulatedSite(), nil
	}
	return findSite(ctx, store, r.in(state).Service, state.Zone, state.Offering)
}

// imageOf returns the preferred image while that is usable, and otherwise the service's current one.
func (r Role[C]) imageOf(ctx context.Context, store persistence.Store, state *State, preferred hcp.ImageID) (hcp.Image, error) {
	at, err := r.siteOf(ctx, store, state)
	if err != nil {
		return hcp.Image{}, err
	}
	for _, ref := range []string{cmp.Or(string(preferred), at.Image), at.Image} {
		image, _, err := read[hcp.Image](ctx, store, persistence.RecordImage, ref)
		isEverywhere := true
		for cluster := range at.network.On {
			isEverywhere = isEverywhere && image.Artefacts[cluster] != ""
		}
		if err != nil || isUsable(image) && (isEverywhere || image.ID == preferred) {
			return image, err
		}
	}
	return hcp.Image{}, hcp.Errorf(hcp.CodeConflict, "service_not_ready", "the image for %s is not available", r.in(state).Service).
		WithHint("ask the operator to run hcpctl managed-service preflight")
}

func (r Role[C]) smallestFlavor(ctx context.Context, store persistence.Store, state *State) (string, error) {
	image, imageErr := r.imageOf(ctx, store, state, state.Proven.Image)
	flavors, err := persistence.ReadRecords[hcp.Flavor](ctx, store, persistence.RecordFlavor, "")
	if err := cmp.Or(imageErr, err); err != nil {
		return "", err
	}
	least := max(r.in(state).MinMemoryMiB, image.MinMemory)
	flavors = slices.DeleteFunc(flavors, func(f hcp.Flavor) bool { return f.Retired || f.GPUs > 0 || f.MemoryMiB < least })
	if len(flavors) == 0 {
		return "", hcp.AsError(hcp.InvalidField("/flavor", "flavor_too_small", fmt.Sprintf("no flavor has %d MiB of memory", least))).
			WithHint("ask the operator to create one")
	}
	return string(slices.MinFunc(flavors, func(a, b hcp.Flavor) int {
		return cmp.Or(a.MemoryMiB-b.MemoryMiB, a.VCPUs-b.VCPUs, a.DiskGiB-b.DiskGiB, cmp.Compare(a.Name, b.Name))
	}).ID), nil
}

// ShapeOf checks that a VM can be created with a flavor.
func (r Role[C]) ShapeOf(ctx context.Context, store persistence.Store, state *State, preferred hcp.ImageID, flavor string) (Shape, error) {
	image, imageErr := r.imageOf(ctx, store, state, preferred)
	f, _, err := read[hcp.Flavor](ctx, store, persistence.RecordFlavor, flavor)
	switch least := max(r.in(state).MinMemoryMiB, image.MinMemory); {
	case cmp.Or(imageErr, err) != nil:
		return Shape{}, cmp.Or(imageErr, err)
	case f.ID == "":
		return Shape{}, catalog.InField(hcp.NotFound("flavor"), "/flavor")
	case f.Retired:
		return Shape{}, hcp.InvalidField("/flavor", "flavor_retired", "the flavor is retired, so no member can get a new VM; choose another")
	case f.MemoryMiB < least:
		return Shape{}, hcp.InvalidField("/flavor", "flavor_too_small", fmt.Sprintf("the flavor must have at least %d MiB of memory", least))
	}
	return Shape{Image: image.ID, Flavor: f.ID, DiskGiB: max(f.DiskGiB, image.MinDisk), MemoryMiB: f.MemoryMiB}, nil
}
