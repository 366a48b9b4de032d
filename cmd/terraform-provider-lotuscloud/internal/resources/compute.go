package resources

import "github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"

func computeTypes() []object.Type {
	return []object.Type{virtualMachine(), volume(), independentVolume(), volumeAttachment(), snapshot(), placementGroup()}
}

// computeQueries has none for an attachment, which has no name to look up.
func computeQueries() []object.Query {
	return append(queriesOf(virtualMachine(), volume(), independentVolume(), snapshot(), placementGroup()), vmList())
}
