package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// firewallAges knows for how long the firewall of each VM has been the same on the same node. A node compiles the
// firewalls of its own VMs every ten seconds, and no call tells whether it has.
type firewallAges struct {
	mu     sync.Mutex
	byVMID map[string]firewallSighting
}

type firewallSighting struct {
	node string
	at   time.Time
}

// age counts from the first call, so that a change by another process is waited for too.
func (a *firewallAges) age(m *machine, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byVMID == nil {
		a.byVMID = map[string]firewallSighting{}
	}
	if first := a.byVMID[m.id]; first.node != m.node || first.at.After(now) {
		a.byVMID[m.id] = firewallSighting{m.node, now}
	}
	return now.Sub(a.byVMID[m.id].at)
}

func (a *firewallAges) forget(vmid string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.byVMID, vmid)
}

// firewallFault tells operators why one of the nodes may not filter the traffic of its VMs. It is empty if all do.
func (d *Driver) firewallFault(ctx context.Context, nodes ...string) (string, error) {
	var options config
	switch err := classify(d.api.get(ctx, apiPath("cluster", "firewall", "options"), nil, &options), opRead); {
	case err != nil && err.Reason == "forbidden":
		return "the account needs Sys.Audit on / to check the datacenter's firewall", nil
	case err != nil:
		return "", err
	case !options["enable"].isSet():
		return "the datacenter's firewall is disabled; enable it under Datacenter > Firewall > Options", nil
	case options["ebtables"] == "0":
		return "the datacenter's firewall option ebtables is disabled, so VMs could spoof ARP; enable it", nil
	}
	faults, errs := make([]string, len(nodes)), make([]error, len(nodes))
	side(len(nodes), func(i int) { faults[i], errs[i] = d.nodeFirewallFault(ctx, nodes[i]) })
	if why := cmp.Or(faults...); why != "" {
		return why, nil
	}
	return "", fail(cmp.Or(errs...), opRead)
}

// nodeFirewallFault ignores the node's option enable, which is only about the node's own traffic.
func (d *Driver) nodeFirewallFault(ctx context.Context, node string) (string, error) {
	var options config
	if err := d.api.get(ctx, apiPath("nodes", node, "firewall", "options"), nil, &options); err != nil {
		return "", err
	}
	services := []string{"pve-firewall"} // It also sets and clears the flag that disables proxmox-firewall.
	if options["nftables"].isSet() {
		services = append(services, "proxmox-firewall")
	}
	for _, service := range services {
		var status config
		if err := d.api.get(ctx, apiPath("nodes", node, "services", service, "state"), nil, &status); err != nil {
			return "", err
		} else if status["state"] != "running" {
			return fmt.Sprintf("the service %s is not running on node %s; start it", service, node), nil
		}
	}
	return "", nil
}

// checkQuorum fails unless a node sees the same files as the one that answers, which writes the rules of all VMs itself.
func (d *Driver) checkQuorum(ctx context.Context, node string) error {
	var list []config
	if err := d.api.get(ctx, apiPath("cluster", "status"), nil, &list); err != nil {
		return fail(err, opRead)
	}
	for _, e := range list {
		if e["type"] == "cluster" && !e["quorate"].isSet() || e["type"] == "node" && string(e["name"]) == node && !e["online"].isSet() {
			return away.WithCause(fmt.Errorf("node %s is not known to have quorum, so it may not see the VM's firewall; check pvecm status", node))
		}
	}
	return nil
}

// probeFirewall returns why the cluster lacks hcp.CapSecurityGroups, if it does. A node that is down has no say.
func (d *Driver) probeFirewall(ctx context.Context, found survey) string {
	ctx, cancel := d.briefly(ctx)
	defer cancel()
	var nodes []string
	for _, n := range found.nodes {
		if found.isUp(n.Node) && d.opts.allows(n.Node) {
			nodes = append(nodes, n.Node)
		}
	}
	why, err := d.firewallFault(ctx, nodes...)
	if err != nil {
		return "the state of the firewall cannot be read: " + classify(err, opRead).Message
	}
	return why
}

// hasFirewall reports whether the VM is filtered by a firewall that HCP has written.
func (d *Driver) hasFirewall(ctx context.Context, m *machine) (bool, error) {
	if slots, _ := m.conf.nics(); !slices.ContainsFunc(slots, m.conf.filters) {
		return false, nil
	}
	var sets []config
	err := d.api.get(ctx, m.path("firewall", "ipset"), nil, &sets)
	return slices.ContainsFunc(sets, isManaged), fail(err, opRead)
}

// checkRevertedNICs refuses a snapshot with memory, whose rollback starts the VM, if that takes the filter off a NIC.
func (d *Driver) checkRevertedNICs(ctx context.Context, m *machine, snapshot taken, then config) error {
	slots, _ := then.nics()
	losesFilter := func(slot int) bool {
		return !then.filters(slot) && (m.conf.filters(slot) || m.conf.lacks(nicSlot(slot)))
	}
	if !snapshot.Memory.isSet() || !slices.ContainsFunc(slots, losesFilter) {
		return nil
	}
	if has, err := d.hasFirewall(ctx, m); err != nil || !has {
		return surelyNot(err)
	}
	return hcp.Errorf(hcp.CodeConflict, "snapshot_unfiltered",
		"the VM would run without its security groups, because the firewall of a NIC was off when the snapshot was taken").
		WithHint("ask the operator to enable the NIC's firewall in the snapshot's configuration")
}

// firewallBlockers keeps a VM whose firewall is HCP's from running unfiltered on the target of a migration.
func (d *Driver) firewallBlockers(ctx context.Context, m *machine, host string, isRunning bool) ([]string, error) {
	if has, err := d.hasFirewall(ctx, m); err != nil || !has {
		return nil, err
	}
	if isRunning && !d.opts.allowsUnfilteredMigration {
		return []string{"the VM has port security, which Proxmox VE does not enforce for up to 10 seconds after a live migration; " +
			"stop the VM first, or set the cluster option unfiltered_migration=true"}, nil
	}
	why, err := d.firewallFault(ctx, host)
	if why == "" {
		return nil, err
	}
	return []string{why}, nil
}
