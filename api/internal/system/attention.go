package system

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/internal/jobs"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// attention judges what was read: the worst first, and of the same weight what
// explains the rest first: nodes, clusters, jobs.
func (sys *system) attention() []v1.Attention {
	list := slices.Concat(sys.store, sys.freezeTrouble(), sys.nodeTrouble(), sys.zoneTrouble(), sys.formatTrouble(), sys.clusterTrouble(),
		sys.takeoverTrouble(), sys.infra, sys.copyTrouble(), sys.halted, sys.jobTrouble(), sys.auditTrouble(), sys.metering)
	slices.SortStableFunc(list, func(a, b v1.Attention) int { return cmp.Compare(weight(a.Severity), weight(b.Severity)) })
	if list == nil {
		list = []v1.Attention{}
	}
	return list
}

func weight(h v1.Health) int {
	if h == v1.HealthCritical {
		return 0
	}
	return 1
}

func (sys *system) nodeTrouble() (list []v1.Attention) {
	versions := map[string][]string{}
	for _, n := range sys.nodes {
		at := n.RenewedAt
		about := v1.Attention{Severity: v1.HealthWarning, Subject: n.Name, Since: &at}
		switch {
		case isMissed(n):
			about.Reason, about.Message = "node_gone", fmt.Sprintf("node %s is down: %s", n.Name, goneText(n.GoneReason))
			about.Hint = "restart hcpd on that node if it is still needed; other nodes have taken over its clusters"
		case n.State == v1.NodeLate:
			about.Reason = "node_late"
			about.Message = fmt.Sprintf("node %s has not renewed its membership for %s", n.Name, milliseconds(n.SinceRenewalMS))
			about.Hint = "check the node and its connection to the database"
		case n.State == v1.NodeActive && !n.Hears:
			about.Reason, about.Message = "node_deaf", fmt.Sprintf("node %s is not receiving messages from the other nodes", n.Name)
			about.Hint = "check NATS and the network between the nodes"
		}
		if about.Reason != "" {
			list = append(list, about)
		}
		if n.State != v1.NodeGone {
			versions[n.Version] = append(versions[n.Version], n.Name)
		}
	}
	if len(versions) > 1 {
		list = append(list, versionSkew(versions))
	}
	return list
}

func versionSkew(versions map[string][]string) v1.Attention {
	var parts []string
	for version, nodes := range versions {
		parts = append(parts, version+" on "+strings.Join(nodes, ", "))
	}
	slices.Sort(parts)
	return v1.Attention{Severity: v1.HealthWarning, Reason: "version_skew", Message: "the nodes run different versions: " + strings.Join(parts, "; "),
		Hint: "finish the upgrade"}
}

// goneText says what is known of a node that did not leave by itself.
func goneText(why string) string {
	switch persistence.GoneReason(why) {
	case persistence.GoneEvicted:
		return "it stopped responding and its membership renewal was late (evicted)"
	case persistence.GoneDeaf:
		return "it received no messages from the other nodes and left (deaf)"
	}
	return "it did not renew its membership in time (expired)"
}

func milliseconds(ms *int64) string {
	if ms == nil {
		return "-"
	}
	return (time.Duration(*ms) * time.Millisecond).Round(100 * time.Millisecond).String()
}

func (sys *system) clusterTrouble() (list []v1.Attention) {
	for _, c := range sys.clusters {
		about := v1.Attention{Severity: v1.HealthCritical, Subject: c.Name}
		r := c.Reachability
		switch {
		case c.Owner == "" && sys.knowsOwners:
			about.Reason, about.Message = "cluster_unowned", fmt.Sprintf("no node owns cluster %s", c.Name)
			about.Hint = "check which nodes are members"
		case r == nil:
			about.Severity, about.Reason = v1.HealthWarning, "cluster_unknown"
			about.Message = fmt.Sprintf("cluster %s has not been probed yet", c.Name)
			about.Hint = "probe the cluster"
		case !r.Reachable:
			since := r.ChangedAt
			about.Since, about.Message = &since, fmt.Sprintf("cluster %s is unreachable", c.Name)
			if node := sys.unreachableFrom(c); node != "" {
				about.Message += " from node " + node
			}
			if r.Reason != "" && r.Reason != "unreachable" {
				about.Message += " (" + r.Reason + ")"
			}
			about.Reason, about.Hint = unreachable(r.Reason)
		case len(r.Unreached) > 0:
			about.Severity, about.Reason = v1.HealthWarning, "hosts_unreachable"
			about.Message = fmt.Sprintf("cannot reach %s in cluster %s", strings.Join(r.Unreached, ", "), c.Name)
			about.Hint, about.Count = "check those hosts", len(r.Unreached)
		default:
			continue
		}
		list = append(list, about)
	}
	return list
}

// copyTrouble names clusters where machines carry the marker of a VM that has another one.
func (sys *system) copyTrouble() (list []v1.Attention) {
	for _, c := range sys.copied {
		list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "machines_copied", Subject: c.Name, Count: len(c.Copied),
			Message: fmt.Sprintf("cluster %s has copies of %s: unmanaged VMs carry the ownership marker of %s", c.Name,
				rest.Several(len(c.Copied), "VM", "VMs"), c.Copied[0]),
			Hint: "HCP does not change the copies; list the cluster's orphans, then adopt each one or delete it on the hypervisor; " +
				"after a restore of the database, a copy may be the moved VM itself"})
	}
	return list
}

func unreachable(why string) (reason, hint string) {
	switch why {
	case "auth_failed":
		return "cluster_auth_failed", "the cluster rejected its credentials; replace them"
	case "forbidden":
		return "cluster_forbidden", "the provider account lacks permissions; grant them on the hypervisor, then probe the cluster"
	}
	return "cluster_unreachable", "check the hypervisor and the network path to it, then probe the cluster; jobs resume automatically"
}

func (sys *system) jobTrouble() (list []v1.Attention) {
	if n := len(sys.overdue); n > 0 {
		j := sys.overdue[0]
		since := j.NextAttemptAt
		if since.IsZero() {
			since = j.Deadline
		}
		list = append(list, v1.Attention{Severity: v1.HealthCritical, Reason: "jobs_overdue", Subject: string(j.ID), Since: &since, Count: n,
			Message: fmt.Sprintf("%s but not running; the oldest is %s on %s", rest.Several(n, "job is due", "jobs are due"), j.Kind, j.VMName),
			Hint:    "check that a node owns the job's cluster, then check what the job is waiting for"})
	}
	if n := len(sys.left); n > 0 {
		j, where := sys.left[0].job, ""
		if j.Kind.TargetKind() == jobs.TargetVMs {
			where = " on the hypervisor"
		}
		since := j.FinishedAt
		list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "jobs_need_attention", Subject: string(j.VM), Since: &since, Count: n,
			Message: fmt.Sprintf("%s resources%s that HCP could not remove; the most recent is on %s",
				rest.Several(n, "job has left", "jobs have left"), where, sys.left[0].name),
			Hint: "review the leftover resources and the available actions"})
	}
	return list
}

// freezeTrouble names what is held back: a freeze that was forgotten is an outage.
func (sys *system) freezeTrouble() (list []v1.Attention) {
	for _, f := range sys.freezes {
		about := v1.Attention{Severity: v1.HealthWarning, Reason: "frozen", Subject: string(f.ID), Since: &f.Since,
			Message: "operations are paused: " + string(f.Scope) + " " + f.Name + " was frozen by " + f.By + ": " + f.Reason,
			Hint:    "lift the freeze when it is no longer needed: hcpctl system unfreeze"}
		switch {
		case f.Observe:
			about.Severity, about.Reason = v1.HealthCritical, "observe_mode"
			about.Message = "HCP is in observe mode: " + f.Reason
			about.Hint = "compare the hypervisors' inventory with HCP's, then run hcpctl system resume"
		case f.Scope == hcp.FreezeAll:
			about.Message = "all operations were frozen by " + f.By + ": " + f.Reason
		}
		list = append(list, about)
	}
	return list
}
