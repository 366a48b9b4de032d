package hyperv

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// hostStatus is the output of the script read-status.
type hostStatus struct {
	Computer      string     `json:"computer"`
	BootedAt      time.Time  `json:"bootedAt"`
	IsStopping    bool       `json:"stopping"`
	IsClusterNode bool       `json:"clusterNode"`
	Damaged       []hiddenVM `json:"damaged"`
}

// hiddenVM is a VM that a query of the settings may miss: the role of a clustered VM, or a VM in
// a critical state. Neither shows the provider ID or the marker.
type hiddenVM struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Node, Path and IsOnline describe the configuration resource of a role.
	Node     string `json:"node"`
	Path     string `json:"path"`
	IsOnline bool   `json:"online"`
	// host is nil for a role whose owner is unreachable or not in the endpoint.
	host *host
}

// explain returns why the VM cannot be read.
func (v hiddenVM) explain() error {
	switch {
	case v.Node == "":
		return errCritical(v.Name, v.host)
	case v.host == nil:
		return drivers.HostUnreachable(v.Node, fmt.Errorf("it owns the cluster role %q, and is down or missing from the endpoint", v.Name))
	case v.IsOnline:
		return errBusy.WithCause(fmt.Errorf("the cluster role %q is moving to or from %s", v.Name, v.Node))
	}
	return errBusy.WithCause(fmt.Errorf("the configuration resource of the cluster role %q is not online on %s; "+
		"bring it online, or remove the role if its VM was deleted", v.Name, v.Node))
}

// coverage says how much of the hosts' VMs a search has seen.
type coverage struct {
	// status has the hosts that responded, and failures has the others.
	status   map[*host]hostStatus
	failures []result[hostStatus]
	// isCluster is set for a failover cluster. rolesErr is set if no node could list its roles.
	isCluster bool
	rolesErr  error
	hidden    []hiddenVM
}

// cover completes the results of a search. It fails if no host has responded.
func (d *Driver) cover(ctx context.Context, results []result[[]*vm]) (coverage, error) {
	c := coverage{status: map[*host]hostStatus{}}
	var hosts, nodes []*host
	for _, r := range results {
		if r.err != nil {
			c.failures = append(c.failures, result[hostStatus]{host: r.host, err: r.err})
		} else {
			hosts = append(hosts, r.host)
		}
	}
	for _, r := range onEach(hosts, func(h *host) (hostStatus, error) { return d.readStatus(ctx, h, true) }) {
		if r.err != nil {
			c.failures = append(c.failures, r)
			continue
		}
		if c.status[r.host] = r.value; r.value.IsClusterNode {
			nodes = append(nodes, r.host)
		}
		for _, v := range r.value.Damaged {
			v.host = r.host
			c.hidden = append(c.hidden, v)
		}
	}
	if len(c.status) == 0 {
		return c, clusterWide(c.failures[0].err)
	}
	for _, node := range nodes {
		var out struct{ Roles []hiddenVM }
		if c.isCluster, c.rolesErr = true, d.query(ctx, node, "read-roles", params{}, &out); c.rolesErr != nil {
			continue
		}
		for _, role := range out.Roles {
			if i := slices.IndexFunc(nodes, func(h *host) bool { return strings.EqualFold(c.status[h].Computer, role.Node) }); i >= 0 {
				role.host = nodes[i]
			}
			if role.ID != "" { // A role that is being created has no VM yet.
				c.hidden = append(c.hidden, role)
			}
		}
		break
	}
	return c, nil
}

func (d *Driver) readStatus(ctx context.Context, h *host, withHidden bool) (status hostStatus, err error) {
	err = d.query(ctx, h, "read-status", params{"hidden": withHidden}, &status)
	return status, err
}

// clusterWide turns the fault of one host into one of all, which counts toward the circuit breaker.
func clusterWide(err error) error {
	local, is := errors.AsType[*drivers.LocalFault](err)
	switch {
	case !is:
		return err
	case hcp.AsError(err).Reason == errUnreachable.Reason:
		return errUnreachable.WithCause(local.Err)
	}
	return hcp.AsError(err).WithCause(local.Err)
}

// wanted is what a search looks for: the provider ID id or, if it is set, the marker of owner.
type wanted struct {
	id    string
	owner hcp.VMID
	// host is where the VM is thought to be, or nil.
	host *host
	// unlisted names the VM's host if the endpoint no longer has it.
	unlisted string
}

func (w wanted) matches(id string, s sighting) bool {
	if w.owner != "" {
		return s.marker.vm == w.owner
	}
	return id == w.id
}

// proveAbsent returns nil if a VM that is not in the results cannot exist.
func (d *Driver) proveAbsent(ctx context.Context, w wanted, results []result[[]*vm]) error {
	c, err := d.cover(ctx, results)
	if err != nil {
		return err
	}
	sightings, isComplete := d.sightings.snapshot()
	isOurs := map[string]bool{} // By VMId.
	var ours []sighting
	for id, s := range sightings {
		is := w.matches(id, s)
		if isOurs[s.vmID] = isOurs[s.vmID] || is; is {
			ours = append(ours, s)
		}
	}
	for _, v := range allVMs(results) {
		isOurs[v.ID] = false // It was read, so it is not hidden.
	}
	hasUnknownRoles := false
	for _, v := range c.hidden {
		is, isKnown := isOurs[v.ID]
		if is || !isKnown && v.resembles(w.id) {
			return v.explain()
		}
		hasUnknownRoles = hasUnknownRoles || !isKnown && v.host == nil
	}
	// Only the roles can tell whether a VM has moved to a node that is unreachable.
	mayHaveMoved := len(ours) == 0 && !isComplete && (!c.isCluster || hasUnknownRoles) ||
		!c.isCluster && slices.ContainsFunc(ours, func(s sighting) bool { return !s.isExpected })
	for _, f := range c.failures {
		if mayHaveMoved || f.host == w.host || slices.ContainsFunc(ours, func(s sighting) bool { return slices.Contains(s.hosts, f.host) }) {
			return f.err
		}
	}
	if w.unlisted != "" && !c.isCluster {
		return drivers.HostUnreachable(w.unlisted, errors.New("it is missing from the endpoint"))
	}
	return c.rolesErr
}

// resembles reports whether a VM that this process has never read may have the provider ID. HCP
// names the folder of a VM after that ID, and ends the VM's name with the ID's last eight digits.
func (v hiddenVM) resembles(id string) bool {
	return id != "" && (v.ID == id || strings.Contains(strings.ToLower(v.Path), id) || strings.Contains(strings.ToLower(v.Name), id[len(id)-8:]))
}
