package auth

import (
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxGroups bounds what one token may ask the store for.
const maxGroups = 200

// groups returns the token's groups as role bindings name them, and a warning if any are missing from the result.
func (p *provider) groups(claims jwt.MapClaims) (groups []string, warning string) {
	var names []any
	switch v := nestedClaim(claims, p.GroupsClaim).(type) {
	case nil:
		if hasGroupsOverage(claims, p.GroupsClaim) {
			return nil, "the identity provider left your groups out of the token because there are too many (groups overage), " +
				"so roles that are bound to groups do not apply; have it send only the groups that HCP uses"
		}
	case []any:
		names = v
	default:
		names = []any{v}
	}
	var invalid, excess int
	seen := map[string]bool{}
	for _, value := range names {
		name, _ := value.(string)
		switch {
		case hcp.CheckSubject(name) != nil:
			invalid++
		case seen[name]:
		case len(groups) == maxGroups:
			excess++
		default:
			groups = append(groups, hcp.GroupPrefix+p.Name+":"+name)
		}
		seen[name] = true
	}
	var warnings []string
	if excess > 0 {
		warnings = append(warnings, fmt.Sprintf("the token has %d groups, and only the first %d are used; "+
			"have the identity provider send only the groups that HCP uses", maxGroups+excess, maxGroups))
	}
	if invalid > 0 {
		warnings = append(warnings, fmt.Sprintf("HCP ignores %d of the values in the token's %s claim, "+
			"because a group name must be a string of at most 255 bytes of printable characters", invalid, p.GroupsClaim))
	}
	slices.Sort(groups)
	return groups, strings.Join(warnings, "; ")
}

// nestedClaim returns the claim with this name, or else the one at this dotted path, such as realm_access.roles.
func nestedClaim(claims map[string]any, name string) any {
	if value, ok := claims[name]; ok {
		return value
	}
	outer, rest, _ := strings.Cut(name, ".")
	if inner, ok := claims[outer].(map[string]any); ok {
		return nestedClaim(inner, rest)
	}
	return nil
}

// hasGroupsOverage reports whether the token only refers to its groups, as Entra ID's tokens do above 200 groups.
func hasGroupsOverage(claims jwt.MapClaims, groupsClaim string) bool {
	distributed, _ := claims["_claim_names"].(map[string]any)
	return distributed[groupsClaim] != nil || groupsClaim == "groups" && claims["hasgroups"] == true
}
