package proxmox

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// haStateError is the state of a resource that the HA manager has given up on. It refuses every request until the
// resource is disabled or removed.
const haStateError = "error"

var haError = hcp.Errorf(hcp.CodeConflict, hcp.ConditionHAError,
	"the VM is in the error state of the hypervisor's high availability (HA) manager").
	WithHint("ask the operator to " + hcp.HAErrorRemedy)

// explainHAError quotes the VM's last start on its node if that has failed, because the HA state itself gives no cause.
func (d *Driver) explainHAError(ctx context.Context, m *machine) *hcp.Error {
	cause := "HA resource vm:" + m.id + " is in error state"
	query := url.Values{"source": {"all"}, "vmid": {m.id}, "typefilter": {"qmstart"}, "limit": {"1"}}
	if starts, _ := d.api.tasks(ctx, m.node, query); len(starts) > 0 { // The error stands without the quote.
		if lines := d.tail(ctx, starts[0].taskID); containsAny(lines, "TASK ERROR") {
			cause += "; the task " + starts[0].upid + " logged: " + strings.Join(lines, "; ")
		}
	}
	return haError.WithCause(errors.New(cause))
}

// sweepHAErrors marks the VMs that the HA manager has given up on. The list of its resources has only the requested states.
func (d *Driver) sweepHAErrors(ctx context.Context, seen []sighting) error {
	if !slices.ContainsFunc(seen, func(s sighting) bool { return s.HAManaged && s.VM != "" }) {
		return nil
	}
	list, err := d.resources(ctx, "vm")
	if err != nil {
		return fail(err, opRead)
	}
	hasFailed := map[string]bool{}
	for _, r := range list {
		hasFailed[string(r.VMID)] = r.HAState == haStateError
	}
	for i := range seen {
		seen[i].HAFailed = seen[i].HAManaged && hasFailed[seen[i].Ref.ID]
	}
	return nil
}
