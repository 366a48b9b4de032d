package resources

import "github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"

func computeTypes() []object.Type {
	return []object.Type{virtualMachine(), volume(), snapshot(), placementGroup()}
}

func computeQueries() []object.Query { return append(queriesOf(computeTypes()...), vmList()) }
