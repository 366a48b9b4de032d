package resources

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func vmList() object.Query {
	return object.Query{
		Name: "vms", Noun: "VMs", Doc: "Lists the VMs of a project that match all of the given conditions.",
		Fields: []object.Field{
			object.ProjectField(),
			{Name: "labels", Kind: object.Map, Doc: "The labels that the VMs must have."},
			{Name: "zone", Doc: "The zone that the VMs must be in."},
			{Name: "state", Doc: "The state that the VMs must have, such as `running`. Only `binned` lists the recycle bin."},
			{Name: "filter", Doc: "A filter expression, as for `hcpctl vm list --filter`."},
			{Name: "vms", Kind: object.Objects, Use: object.Computed, Doc: "The VMs, ordered by name.",
				Fields: object.Outputs(virtualMachine().Attributes()...)},
		},
		Read: func(ctx context.Context, s *session.Session, config object.Values) (object.Values, error) {
			list := client.ListVMs{OrderBy: "name", PageSize: 200}
			if err := config.With("project", nil).Into(&list); err != nil {
				return nil, err
			}
			var vms []object.Values
			for vm, err := range s.Project(config.String("project")).AllVMs(ctx, list) {
				if err != nil {
					return nil, err
				}
				if vm.Lifecycle != hcp.LifecycleBinned || list.State == hcp.StateBinned {
					vms = append(vms, vmValues(vm, nil))
				}
			}
			return object.Values{"vms": vms}, nil
		},
	}
}
