// Package routes serves the use of keys, the values of secrets, and the review of both after a restore.
package routes

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

type handlers struct {
	*rest.Server
	keys   *keyvault.Keyring
	finder *keyvault.KeyFinder
}

// Area returns what the service adds to the API.
func Area(server *rest.Server) rest.Area {
	if _, isRegistered := server.Kinds.Named(keyvault.KindKey); !isRegistered {
		return rest.Area{}
	}
	s := handlers{server, keyvault.NewKeyring(server.Store, server.Sealer), new(keyvault.KeyFinder)}
	return rest.Area{
		Routes:     slices.Concat(s.keyRoutes(), s.secretRoutes(), s.restoreRoutes()),
		Explain:    map[string]rest.Explainer{keyvault.KindKey: s.explainKey},
		Conditions: map[string]rest.ConditionFinder{keyvault.KindKey: findForKeys, keyvault.KindSecret: findRestored},
		RestoreSteps: []rest.RestoreStep{{Stage: rest.StageKeys, Reason: "keys_restored", Command: "key restored",
			Message: "review the tenants' keys and secrets, and run hcpctl key acknowledge-restore"}},
		Checks: []rest.Check{{Find: unreviewedRestore}, {Find: overdueRotations}},
	}
}
