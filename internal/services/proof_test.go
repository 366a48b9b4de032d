package services_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/internal/services/vpn"
)

func TestJobsRollBack(t *testing.T)       { proveJobs(t, kindtest.ProveRollback) }
func TestJobsSurviveCrashes(t *testing.T) { proveJobs(t, kindtest.Prove) }

// proveJobs runs a proof for each stored kind that has jobs or needs a VM. A kind that is not named here gets the
// simulated hypervisor as well as the providers.
func proveJobs(t *testing.T, proof func(*testing.T, kind.Registry, string, kindtest.Check, ...kindtest.Option)) {
	isProved := map[string]bool{}
	prove := func(registry kind.Registry, name string) {
		isProved[name] = true
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			proof(t, registry, name, nil, kindtest.WithProviders)
		})
	}
	network := networking.Kinds()
	for _, k := range network {
		prove(network, k.Name)
	}
	for _, name := range []string{dnszones.KindZone, dnszones.KindRecord, buckets.KindBucket, buckets.KindKey} {
		prove(services.All(), name)
	}
	// These have tests of their own.
	for _, k := range slices.Concat(databases.Kinds(), kubernetes.Kinds(), edge.Kinds(), vpn.Kinds(), containers.Kinds(), shares.Kinds()) {
		isProved[k.Name] = true
	}
	for _, k := range services.All() {
		if isProved[k.Name] || k.Ops || !k.HasJobs() && k.Example["vm"] == nil {
			continue
		}
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			proof(t, services.All(), k.Name, nil, kindtest.WithHypervisor)
		})
	}
}
