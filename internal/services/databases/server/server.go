// Package server is the part of the database service that runs in hcpd.
package server

import (
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/services/databases"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	s := databases.Service{Store: d.Store, Providers: d.Providers, Clock: d.Clock}
	guards := map[string]admission.Guard{}
	for _, name := range []string{databases.KindDatabase, databases.KindUser, databases.KindLogical, databases.KindArchive} {
		guards[name] = s.Guard
	}
	return service.Instance{Shared: s, Guards: guards}, nil
}
