package system

import (
	"fmt"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// haltedVMs reports the VMs of a cluster that are missing, or should run but do not, as of its last inventory scan.
func haltedVMs(c hcp.Cluster) (list []v1.Attention) {
	add := func(vms hcp.VMSample, reason, state, hint string) {
		if vms.Count == 0 {
			return
		}
		message := fmt.Sprintf("VM %s in cluster %s is %s", vms.First, c.Name, state)
		if vms.Count > 1 {
			message = fmt.Sprintf("%d VMs in cluster %s, including %s, are %s", vms.Count, c.Name, vms.First, state)
		}
		list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: reason, Subject: string(vms.First), Message: message, Hint: hint,
			Count: vms.Count})
	}
	if len(c.RemovedHosts) > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning,
			Reason:   "hosts_removed",
			Subject:  c.Name,
			Message:  fmt.Sprintf("cluster %s no longer has %s, where VMs were last seen", c.Name, strings.Join(c.RemovedHosts, ", ")),
			Hint:     "add the hosts again, or delete their VMs; list them with hcpctl vm list --state unknown --cluster " + string(c.ID),
			Count:    len(c.RemovedHosts),
		})
	}
	add(c.Missing, "vms_missing", "missing on the hypervisor",
		"list them with hcpctl vm list --state unknown --cluster "+string(c.ID)+", then restore each on the hypervisor, rebind it or delete it")
	add(c.RunningCounterparts, "retired_vms_running", "running, although it is the retired copy of a move",
		"HCP powers it off unless a freeze prevents that; to use this copy, roll the move back")
	add(c.OverdueMoves, "moves_unconfirmed", "waiting for over a week for a move to be confirmed",
		"confirm the move or roll it back; until then the VM holds capacity on two clusters")
	add(c.HAErrors, "vms_ha_error", "in the error state of the hypervisor's high availability", hcp.HAErrorRemedy)
	add(c.IOErrors, "vms_io_error", "paused by an I/O error", "free space on the storage or repair it, then run hcpctl vm resume")
	add(c.Stopped, "vms_not_running", "stopped, although the desired state is running",
		"start the VM, or keep it off with hcpctl vm update --on-power-drift accept")
	return list
}
