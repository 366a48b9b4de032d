package databases

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// statusOf returns what can be read of a member's status.
func statusOf(m servicevms.Member) (s contract.Status) {
	_ = json.Unmarshal(m.Status, &s)
	return s
}

func observe(ctx context.Context, d *Database, see kind.Sight) (kind.Finding, error) {
	view, found, err := group().Observe(ctx, d, see)
	if err != nil {
		return found, err
	}
	d.Status.describe(view)
	if slices.ContainsFunc(view.Members, func(m servicevms.Member) bool { return m.IsHeard() && statusOf(m).NeedsRestart }) {
		servicevms.Note(&found, "restart_pending", "parameter_changed", "a parameter takes effect only after a restart of the database")
	}
	if d.Status.Archive == "" && !d.Spec.NoBackups {
		servicevms.Note(&found, "not_backed_up", "no_archive", "the database has no backups; create a database archive for it")
	} else if d.Status.Archive != "" && d.Status.LastBackupAt == "" {
		servicevms.Note(&found, "not_backed_up", "no_backup", "the first backup has not finished")
	}
	return found, nil
}

func (s *Status) describe(view servicevms.View) {
	state, leader := &s.Private.Group, view.Leader()
	s.Endpoint, s.ReadEndpoint = state.VirtualIPs[contract.PrimaryIP], state.VirtualIPs[contract.ReadIP]
	if s.Archive != view.Labels[archiveLabel] {
		s.LastBackupAt = ""
	}
	s.CACertificate, s.AllocatedGiB, s.Archive = state.CA, state.StorageGiB(), view.Labels[archiveLabel]
	s.Members = nil
	for _, m := range view.Members {
		s.Members = append(s.Members, MemberStatus{Name: m.Name, Role: roleOf(m, leader), Health: string(m.Health), Address: m.Address})
	}
	reported := statusOf(leader)
	s.Private.IsBackingUp = reported.IsBackingUp
	if leader.Name == "" {
		return
	}
	s.Primary, s.Version, s.Databases = leader.Name, servicevms.Printable(reported.Version), nil
	for _, name := range reported.Databases {
		s.Databases = append(s.Databases, servicevms.Printable(name))
	}
	if n := len(reported.Backups); n > 0 && view.HasApplied(leader) { // An earlier document may have had another archive.
		s.LastBackupAt = formatTime(reported.Backups[n-1].FinishedAt)
	}
}

func roleOf(m, leader servicevms.Member) string {
	switch {
	case m.Name == leader.Name:
		return "primary"
	case !m.IsHealthy() || m.IsLeader:
		return "unknown"
	case statusOf(m).IsSynchronous:
		return "synchronous-replica"
	}
	return "replica"
}

func phases() []string {
	return []string{"creating", "available", "modifying", "backing-up", "failing-over", "unavailable", "deleting", "deleted"}
}

func phaseOf(d Database) string {
	var down hcp.Condition
	if i := slices.IndexFunc(d.Conditions, func(c hcp.Condition) bool { return c.Type == servicevms.ConditionNoPrimary }); i >= 0 {
		down = d.Conditions[i]
	}
	switch verb := d.Activity.Word(); {
	case d.State == hcp.ResourceCreating, d.State == hcp.ResourceDeleting, d.State == hcp.ResourceDeleted:
		return string(d.State)
	case verb == "switchover", down.Reason == servicevms.ReasonFailingOver:
		return "failing-over"
	case down.Type != "", d.ObservedGeneration == 0, d.State == hcp.ResourceError && !d.HasFailedUpdate():
		return "unavailable"
	case verb == "backup", verb == "verify", verb == "" && d.Status.Private.IsBackingUp:
		return "backing-up"
	case verb != "":
		return "modifying"
	}
	return "available"
}

func events() []kind.Event[Status] {
	return []kind.Event[Status]{{
		Type: "database.backup.completed", Summary: "A base backup of a database has finished",
		When: func(before, after Status) bool { return after.LastBackupAt > before.LastBackupAt },
	}, {
		Type: "database.primary.changed", Summary: "Another member of a database has become the primary",
		When: func(before, after Status) bool { return before.Primary != "" && after.Primary != before.Primary },
	}}
}
