package resources

import (
	"context"
	"errors"
	"fmt"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func flavorType() object.Type {
	return object.Type{
		Name: "flavor", Noun: "flavor",
		Doc: "A flavor is a VM size. It requires an operator token. Its sizes cannot change, so add a flavor and retire the " +
			"old one. Deleting or replacing a flavor ends all reservations for it.",
		Example: `resource "lotuscloud_flavor" "medium" {
  name       = "medium"
  vcpus      = 2
  memory_mib = 4096
  disk_gib   = 40
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique."},
			{Name: "vcpus", Kind: object.Int, Use: object.Required, Replace: true, Doc: "The number of vCPUs."},
			{Name: "memory_mib", Kind: object.Int, Use: object.Required, Replace: true, Doc: "The memory in MiB."},
			{Name: "disk_gib", Kind: object.Int, Use: object.Required, Replace: true, Doc: "The size of the boot disk in GiB."},
			{Name: "gpus", Kind: object.Int, Replace: true, Doc: "The number of passthrough GPUs. It requires `gpu_pool`."},
			{Name: "gpu_pool", Replace: true, Doc: "The name, ID or LRN of the pool that the GPUs come from.",
				Same: sameObject("gpu_pool", gpuPoolID)},
			{Name: "retired", Kind: object.Bool, Doc: "Whether new VMs are refused. Existing VMs are not affected."},
			{Name: "force_destroy", Kind: object.Bool, Unreadable: true,
				Doc: "Delete the flavor even if VMs use it. They keep their sizes. Apply this setting before the deletion."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return object.From(s.Ops().GetFlavor(ctx, key.String("id")))
		},
		Plan: planFlavor,
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			var in v1.CreateFlavor
			if err := want.Into(&in); err != nil {
				return "", nil, err
			}
			flavor, err := s.Ops().CreateFlavor(ctx, in)
			if !want.Bool("retired") {
				return string(flavor.ID), nil, err
			}
			return string(flavor.ID), func(ctx context.Context) error { return setRetired(ctx, s, string(flavor.ID), true) }, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			if !c.Has("retired") {
				return nil
			}
			return setRetired(ctx, s, c.Old.String("id"), c.New.Bool("retired"))
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			if err := checkFlavorUnused(ctx, s, have); err != nil {
				return err
			}
			return s.Ops().DeleteFlavor(ctx, have.String("id"))
		},
	}
}

func planFlavor(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Old != nil && len(p.Replace) == 0 {
		return nil
	}
	if allKnown(p.New, "gpus", "gpu_pool") && (p.New.Int("gpus") > 0) != (p.New["gpu_pool"] != nil) {
		return errors.New("gpus and gpu_pool must be set together")
	}
	if err := checkReference(ctx, s, p, "GPU pool", p.New.String("gpu_pool"), gpuPoolID); err != nil {
		return err
	}
	warnIfDeleteFails(ctx, p, func(ctx context.Context, _ string, _ ...client.CallOption) error {
		return checkFlavorUnused(ctx, s, p.Old)
	},
		"Add a flavor with another name instead, and set retired = true on this one.")
	if !allKnown(p.New, "name", "vcpus", "memory_mib", "disk_gib") {
		return nil
	}
	return certainRefusal(s.Ops().CreateFlavor(ctx, v1.CreateFlavor{Name: p.New.String("name"), VCPUs: p.New.Int("vcpus"),
		MemoryMiB: p.New.Int("memory_mib"), DiskGiB: p.New.Int("disk_gib")}, client.DryRun()))
}

func setRetired(ctx context.Context, s *session.Session, id string, isRetired bool) error {
	_, err := s.Ops().UpdateFlavor(ctx, id, v1.UpdateFlavor{Retired: &isRetired})
	return err
}

// checkFlavorUnused is stricter than HCP, where a replacement would leave VMs with a flavor name that means other sizes.
func checkFlavorUnused(ctx context.Context, s *session.Session, have object.Values) error {
	if have.Bool("force_destroy") {
		return nil
	}
	for vm, err := range s.Ops().AllVMs(ctx, client.ListVMs{PageSize: 1000}) { // The API has no filter for flavors.
		if err != nil {
			return fmt.Errorf("cannot check whether VMs use the flavor; force_destroy skips the check: %w", err)
		}
		if string(vm.Flavor.ID) == have.String("id") {
			return hcp.Errorf(hcp.CodeConflict, "in_use", "the flavor is in use by VMs, such as %s (%s)", vm.Name, vm.ID).
				WithHint("set retired = true instead, or apply force_destroy = true first; the VMs keep their sizes")
		}
	}
	return nil
}

func flavorListing() listing {
	return listing{name: "flavor", noun: "flavor", fields: flavorType().Fields,
		get: flavorType().Read,
		list: func(ctx context.Context, s *session.Session) ([]object.Values, error) {
			page, err := s.Ops().ListFlavors(ctx)
			return pageValues(page, plainValues), err
		},
		tenantGet: func(ctx context.Context, p *client.Project, key object.Values) (object.Values, error) {
			return object.From(p.GetFlavor(ctx, key.String("id")))
		},
		tenantList: func(ctx context.Context, p *client.Project) ([]object.Values, error) {
			page, err := p.ListFlavors(ctx)
			return pageValues(page, plainValues), err
		},
	}
}
