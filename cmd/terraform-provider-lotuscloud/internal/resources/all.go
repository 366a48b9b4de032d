// Package resources declares the provider's resources and data sources, one file for each kind of object.
// A declaration has attributes and API calls only; package object has the behavior that they share.
package resources

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
)

// Types returns the resources.
func Types(kinds []v1.Kind) []object.Type {
	return slices.Concat(computeTypes(), catalogTypes(), tenancyTypes(), kindTypes(kinds))
}

// Queries returns the data sources.
func Queries(kinds []v1.Kind) []object.Query {
	return slices.Concat(computeQueries(), catalogQueries(), tenancyQueries(), queriesOf(kindTypes(kinds)...))
}

func queriesOf(types ...object.Type) (queries []object.Query) {
	for _, t := range types {
		queries = append(queries, t.Query())
	}
	return queries
}

func lrnField() object.Field {
	return object.Field{Name: "lrn", Use: object.Computed, Doc: "The LotusCloud resource name."}
}
