// Package access serves tokens, users, groups, service accounts, roles, role bindings and the members of projects.
package access

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/rest"
)

// Area returns the routes of this package.
func Area(s *rest.Server) rest.Area {
	return rest.Area{Routes: slices.Concat(
		roleBindingRoutes(),
		accessRoutes(auth.NewRoleSet(s.Kinds.Descriptors())),
		memberRoutes(),
		projectAccountRoutes(),
		selfServiceRoutes(),
	), Amend: limitedRoutes(), Checks: []rest.Check{{Find: withheldTrouble}, {Find: journalTrouble}}}
}
