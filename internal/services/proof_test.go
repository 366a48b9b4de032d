package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

func TestJobsRollBack(t *testing.T)       { proveJobs(t, kindtest.ProveRollback) }
func TestJobsSurviveCrashes(t *testing.T) { proveJobs(t, kindtest.Prove) }

// proveJobs runs a proof for each kind whose jobs use the simulated providers.
func proveJobs(t *testing.T, proof func(*testing.T, kind.Registry, string, kindtest.Check, ...kindtest.Option)) {
	prove := func(registry kind.Registry, name string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			proof(t, registry, name, nil, kindtest.WithProviders)
		})
	}
	network := kind.Registry{
		networking.VPCKind(),
		networking.SubnetKind(),
		networking.SecurityGroupKind(),
		networking.RuleKind(),
		networking.LoadBalancerKind(),
		networking.FloatingIPKind(),
	}
	for _, k := range network {
		prove(network, k.Name)
	}
	for _, name := range []string{dnszones.KindZone, dnszones.KindRecord, buckets.KindBucket, buckets.KindKey} {
		prove(services.All(), name)
	}
	for _, name := range []string{volumes.KindVolume, volumes.KindSnapshot, backups.KindBackup, backups.KindSchedule} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			proof(t, services.All(), name, nil, kindtest.WithHypervisor)
		})
	}
}
