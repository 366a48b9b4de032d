package networking_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/kind"
	"github.com/lotuscloud/hcp/internal/kinds/kindtest"
	"github.com/lotuscloud/hcp/internal/kinds/networking"
)

func kinds() kind.Registry {
	return kind.Registry{networking.VPCKind(), networking.SubnetKind(), networking.SecurityGroupKind(), networking.RuleKind(),
		networking.LoadBalancerKind(), networking.FloatingIPKind()}
}

func TestJobsRollBack(t *testing.T) {
	for _, k := range kinds() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, kinds(), k.Name, nil, kindtest.WithProviders)
		})
	}
}

func TestJobsSurviveCrashes(t *testing.T) {
	for _, k := range kinds() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			kindtest.Prove(t, kinds(), k.Name, nil, kindtest.WithProviders)
		})
	}
}
