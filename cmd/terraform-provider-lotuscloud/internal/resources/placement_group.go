package resources

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
)

func placementGroup() object.Type {
	return object.Type{
		Name: "placement_group", Noun: "placement group", Parents: []string{"project"},
		Doc: "A placement group keeps its VMs on different hosts or on the same host, or spreads them over zones.",
		Example: `resource "lotuscloud_placement_group" "web" {
  name = "web"
  rule = "anti_affinity"
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique within the project."},
			{Name: "rule", Use: object.Required, Replace: true, Enum: []string{"anti_affinity", "affinity", "zone_anti_affinity"},
				Doc: "Whether the VMs run on different hosts, on the same host or in different zones."},
			{Name: "soft", Kind: object.Bool, Replace: true, Doc: "Apply the rule on a best-effort basis."},
			{Name: "max_per_zone", Kind: object.Int, Replace: true,
				Doc: "With `zone_anti_affinity`, the maximum number of VMs in one zone. Defaults to 1."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			group, err := s.Project(key.String("project")).GetPlacementGroup(ctx, key.String("id"))
			if key["rule"] != nil && group.MaxPerZone <= 1 && hasDefaultLimit(key) { // The state keeps its spelling.
				group.MaxPerZone = key.Int("max_per_zone")
			}
			return object.From(group, err)
		},
		Plan: func(_ context.Context, _ *session.Session, p *object.Plan) error {
			if hasDefaultLimit(p.Old) && hasDefaultLimit(p.New) {
				p.Replace = slices.DeleteFunc(p.Replace, func(name string) bool { return name == "max_per_zone" })
			}
			return nil
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			var in v1.CreatePlacementGroup
			if err := want.Into(&in); err != nil {
				return "", nil, err
			}
			group, err := s.Project(want.String("project")).CreatePlacementGroup(ctx, in)
			return string(group.ID), nil, err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Project(have.String("project")).DeletePlacementGroup(ctx, have.String("id"))
		},
	}
}

// hasDefaultLimit reports whether max_per_zone is 1 or omitted, which mean the same.
func hasDefaultLimit(group object.Values) bool {
	return allKnown(group, "max_per_zone") && group.Int("max_per_zone") <= 1
}
