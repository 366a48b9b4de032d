package auth

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestACustomRoleOfTheFirstReleaseStillCoversTheBuiltInRoles(t *testing.T) {
	for _, builtIn := range roles {
		if !builtIn.Allows(OpsRDPConsole) {
			continue
		}
		older := role("older", hcp.ScopeOps)
		for _, a := range slices.DeleteFunc(builtIn.Actions(), func(a string) bool { return a == string(OpsRDPConsole) }) {
			older.actions[Action(a)] = true
		}
		grants := Grants{{Role: older}}
		if _, covers := grants.Cover(builtIn); !covers {
			t.Errorf("a copy of %s can no longer grant it", builtIn.Name)
		}
		if _, covers := grants.Cover(role("custom", hcp.ScopeOps, []Action{OpsRDPConsole})); covers {
			t.Errorf("a copy of %s can grant a custom role with an action that it lacks", builtIn.Name)
		}
	}
}
