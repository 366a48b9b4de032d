package resources

import (
	"context"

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
			return object.From(s.Project(key.String("project")).GetPlacementGroup(ctx, key.String("id")))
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
