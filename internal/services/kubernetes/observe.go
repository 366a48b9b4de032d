package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// statusOf returns what can be read of a member's status.
func statusOf(m servicevms.Member) (s k8s.Status) {
	_ = json.Unmarshal(m.Status, &s)
	return s
}

// currentReport returns what the controllers have found with the newest document, or nil. HCP acts on nothing else.
func currentReport(view servicevms.View) *k8s.Cluster {
	report := statusOf(view.Leader()).Cluster
	if report == nil || view.IsAhead() || report.Generation != view.Generation() && view.Simulation == nil {
		return nil
	}
	return report
}

func observe(ctx context.Context, c *Cluster, see kind.Sight) (kind.Finding, error) {
	view, found, groupErr := group().Observe(ctx, c, see)
	pools, err := poolsOf(ctx, see.Store, c.Meta)
	if err := cmp.Or(groupErr, err); err != nil {
		return found, err
	}
	c.Status.describe(view)
	c.Status.observeAddons(statusOf(view.Leader()).Cluster, &found)
	c.Status.observePools(pools, &found)
	if fault := view.Labels[faultLabel]; fault != "" {
		servicevms.Note(&found, "cloud_request_failed", "not_provided", fault)
	}
	if report := statusOf(view.Leader()).Cluster; report != nil && report.UnknownVolume != "" {
		servicevms.Note(&found, "volume_unavailable", "unknown_volume", "a claim is bound to the volume "+
			servicevms.Printable(report.UnknownVolume)+", which does not exist or lacks the label "+clusterLabel+"="+c.ID)
	}
	if c.Status.Private.Restore.IsCommitted && c.Activity == "" {
		servicevms.Note(&found, "restore_incomplete", "restore_failed", "a restore has failed, and may have replaced the data of "+
			"some members; restore again, or run reapply to keep the present objects")
	}
	if oldest, newest := c.Status.Private.versions(); oldest != newest && c.Activity == "" {
		servicevms.Note(&found, "upgrade_incomplete", "mixed_versions", "only some members run "+newest+"; update the cluster to continue")
	}
	if c.Status.Archive == "" && !c.Spec.NoBackups {
		servicevms.Note(&found, "not_backed_up", "no_archive", "the cluster has no backups; create a K8s archive for it")
	} else if c.Status.Archive != "" && c.Status.LastBackupAt == "" {
		servicevms.Note(&found, "not_backed_up", "no_backup", "the first backup has not finished")
	}
	return found, nil
}

func (s *Status) endpointIP() string { return s.Private.Group.VirtualIPs[k8s.EndpointIP] }

func (s *Status) describe(view servicevms.View) {
	reported := statusOf(view.Leader())
	s.Endpoint = urlOf(s.endpointIP())
	s.CurrentVersion, s.Members = cmp.Or(servicevms.Printable(reported.Version), s.CurrentVersion), nil
	for _, m := range view.Members {
		s.Members = append(s.Members, MemberStatus{m.Name, string(m.Health), servicevms.Printable(statusOf(m).Version), m.Address})
	}
	if s.Archive != view.Labels[archiveLabel] {
		s.Archive, s.LastBackupAt = view.Labels[archiveLabel], ""
	}
	if n := len(reported.Backups); n > 0 && view.HasApplied(view.Leader()) { // An earlier document may have had another archive.
		s.LastBackupAt = formatTime(reported.Backups[n-1].TakenAt)
	}
}

const enforced, notEnforced = "enforced", "not-enforced"

func (s *Status) observeAddons(report *k8s.Cluster, found *kind.Finding) {
	s.NetworkPolicy = notEnforced
	s.Private.HasPolicyPlugin = s.Private.HasPolicyPlugin && slices.Contains(slices.Collect(maps.Values(s.Private.Releases)), true)
	addons := cmp.Or(report, &k8s.Cluster{}).Addons
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(s.Private.Releases)), slices.Sorted(maps.Keys(addons))) {
		if a := addons[name]; !a.IsReady {
			servicevms.Note(found, "addon_not_ready", "not_ready", servicevms.Printable("add-on "+name+": "+cmp.Or(a.Problem, "it is not ready")))
		} else if s.Private.Releases[name] {
			s.NetworkPolicy, s.Private.HasPolicyPlugin = enforced, true
		}
	}
}

// observePools repeats their conditions, so that the cluster names every fault.
func (s *Status) observePools(pools []Pool, found *kind.Finding) {
	s.Nodes = 0
	version, _ := s.Private.versions()
	for _, p := range pools {
		s.Nodes += p.Status.Size
		prefix := "node pool " + p.Name + ": "
		if p.State == hcp.ResourceError && p.LastJob != nil && p.LastJob.Error != nil { // A failed create has no conditions.
			servicevms.Note(found, conditionChangeFailed, "job_failed", prefix+p.LastJob.Error.Message)
		}
		for _, c := range p.Conditions {
			servicevms.Note(found, c.Type, c.Reason, prefix+c.Message)
		}
		if slices.ContainsFunc(p.Status.Private.Nodes, func(n node) bool { return !n.Template.HasPolicyPlugin }) {
			s.NetworkPolicy = notEnforced
		}
		if slices.ContainsFunc(p.Status.Private.Nodes, func(n node) bool { return n.Template.Version != version }) {
			servicevms.Note(found, conditionOutdated, "rolling", prefix+"some nodes do not run "+version+" yet")
		}
	}
}

func phases() []string {
	return []string{"creating", "ready", "updating", "degraded", "unavailable", "deleting", "deleted"}
}

func phaseOf(c Cluster) string {
	has := func(types ...string) bool {
		return slices.ContainsFunc(c.Conditions, func(c hcp.Condition) bool { return slices.Contains(types, c.Type) })
	}
	isFault := func(c hcp.Condition) bool { return c.Type != conditionOutdated && c.Reason != "no_backup" }
	switch {
	case c.State == hcp.ResourceCreating, c.State == hcp.ResourceDeleting, c.State == hcp.ResourceDeleted:
		return string(c.State)
	case has(servicevms.ConditionNoPrimary), c.State == hcp.ResourceError && !c.HasFailedUpdate():
		return "unavailable"
	case c.Activity != "":
		return "updating"
	case slices.ContainsFunc(c.Conditions, isFault):
		return "degraded"
	case has(conditionOutdated):
		return "updating"
	}
	return "ready"
}

func events() []kind.Event[Status] {
	return []kind.Event[Status]{{
		Type:    "cluster.scaled",
		Summary: "The number of a K8s cluster's nodes has changed. The subject's service is k8s, and that of a hypervisor cluster is compute.",
		When:    func(before, after Status) bool { return before.Nodes != after.Nodes },
	}}
}
