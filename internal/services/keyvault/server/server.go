// Package server is the part of the key vault that runs in hcpd beside its routes.
package server

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/keyvault/vaultapi"
)

// Service returns what the service adds to hcpd.
func Service() service.Service {
	return service.Service{
		Open:        open,
		Facades:     []service.Facade{{Address: keyvault.Listen(), Handler: vaultapi.Serve}},
		Revocations: keyvault.Revocations(),
	}
}

func open(d service.Deps) (service.Instance, error) {
	keys := keyvault.NewKeyring(d.Store, d.Sealer)
	state := &keyvault.Upkeep{Store: d.Store, Clock: d.Clock, IDs: d.IDs}
	upkeep := func(ctx context.Context) (more bool, _ error) {
		state.Submitter = d.Admission()
		return false, state.Run(ctx)
	}
	return service.Instance{
		Shared:  keys,
		Keyring: keys,
		Workers: []service.StartWorker{service.OnLeader(keyvault.UpkeepEvery, "failed to rotate or purge keys and secrets", upkeep)},
	}, nil
}
