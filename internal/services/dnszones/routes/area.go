// Package routes adds to the health of DNS records.
package routes

import (
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
)

// Area returns what the service adds to the API.
func Area(*rest.Server) rest.Area {
	return rest.Area{Conditions: map[string]rest.ConditionFinder{dnszones.KindRecord: rest.Each(dnszones.DiagnoseRecord)}}
}
