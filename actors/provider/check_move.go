package provider

import (
	"context"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

// checkSource describes a VM of this cluster that an operator wants to move away.
func (a *Actor) checkSource(m Ask) {
	a.askDriver(m, func(ctx context.Context, d drivers.Driver) (any, error) {
		source, err := moveplan.ReadSource(ctx, d, m.Command.Create.VM)
		source.HasQemuImg, source.HasV2V = diskcopy.Tools()
		return source, err
	})
}

// checkTarget describes what this cluster would make of a VM that is moved here.
func (a *Actor) checkTarget(m Ask) {
	spec, err := SpecOf(m.Command.Create.VM, a.deps.Sealer)
	if err != nil {
		m.Reply(refuse(err))
		return
	}
	spec.Installation, spec.Cordoned = a.installation().ID, a.cluster.CordonedHosts()
	a.askDriver(m, func(ctx context.Context, d drivers.Driver) (any, error) {
		return moveplan.ReadTarget(ctx, d, m.Command.Create.VM, spec)
	})
}

// askDriver responds with the result of driver calls that only read.
func (a *Actor) askDriver(m Ask, read func(context.Context, drivers.Driver) (any, error)) {
	if a.driver == nil {
		m.Reply(refuse(a.notOpen()))
		return
	}
	d, timeout := a.driver, a.deps.Policy.CallTimeout
	a.lend(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		result, err := read(ctx, d)
		if err != nil {
			m.Reply(refuse(err))
			return
		}
		answerWith(m, result)
	})
}
