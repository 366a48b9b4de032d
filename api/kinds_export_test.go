package api

import (
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
)

// RoutesOf is Routes for a server with these kinds.
func RoutesOf(kinds kind.Registry) []Route { return routesOf(kinds) }

// OpenAPIOf is OpenAPI for a server with these kinds.
func OpenAPIOf(kinds kind.Registry) ([]byte, error) { return rest.OpenAPIAt(tableOf(kinds), "/") }
