package backendtest

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// permissions revokes each permission in turn, and expects the provider to report exactly the others.
func (in *installation) permissions() {
	in.createAll()
	down := in.open(in.suite.Unreachable)
	all := slices.Concat(in.Objects, in.Updates)
	for _, o := range in.Objects {
		if vm, isVM := o.(network.VM); isVM { // No fixture has a secured port without groups.
			vm.Ports = slices.Clone(vm.Ports)
			vm.Ports[0].Groups = nil
			all = append(all, vm)
		}
	}
	for _, o := range all {
		in.sync(o.ObjectID(), o)
		p, isPermitting := o.(backend.Permitting)
		if !isPermitting {
			continue
		}
		for _, revoked := range p.Permissions() {
			if revoked == network.DeniedEgress { // Only a change of the provider's options revokes it.
				continue
			}
			narrowed := p.Without([]string{revoked})
			in.sync(o.ObjectID(), narrowed)
			in.expectPermitted(p, narrowed)
		}
		in.sync(o.ObjectID(), o)
		in.expectPermitted(p, o)
		if _, err := down.(backend.Enforcer).Permitted(in.Context(), p); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
			in.Errorf("Permitted(%s) during an outage: %v; want PROVIDER_UNAVAILABLE", o.ObjectID(), err)
		}
	}
}

func (in *installation) expectPermitted(asked backend.Permitting, synced backend.Object) {
	in.Helper()
	var want []string
	if synced != nil {
		want = synced.(backend.Permitting).Permissions()
	}
	got, err := in.backend.(backend.Enforcer).Permitted(in.Context(), asked)
	if err != nil || !slices.Equal(got, want) {
		in.Errorf("Permitted(%s) = %q, %v; want %q", asked.ObjectID(), got, err, want)
	}
}
