// Package server is the part of the Kubernetes service that runs in hcpd.
package server

import (
	"time"

	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	s := kubernetes.Service{
		Store:       d.Store,
		Providers:   d.Providers,
		Clock:       d.Clock,
		NewID:       d.IDs.New,
		Submitter:   func() resource.Submitter { return d.Admission() },
		IsObserving: d.IsObserving,
	}
	provisioner := &kubernetes.Provisioner{Service: s, Hub: servicevms.NewHub(d.Store, d.Sealer, d.Clock)}
	return service.Instance{
		Shared: s,
		Guards: map[string]admission.Guard{
			kubernetes.KindCluster: s.GuardCluster,
			kubernetes.KindPool:    s.GuardPool,
			kubernetes.KindArchive: s.GuardArchive,
		},
		Workers: []service.StartWorker{service.OnLeader(time.Second, "failed to provision for the K8s clusters", provisioner.Step)},
	}, nil
}
