package member

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Observe also starts whatever background work the member's state calls for.
func (r *role) Observe(ctx context.Context) agent.Observation {
	s := r.current().spec
	if s == nil {
		return agent.Observation{}
	}
	results := r.results(s) // A report with a result must show the task's effect.
	seen := r.Engine.Inspect(ctx, s)
	st := r.update(func(st *state) {
		st.term = seen.Term
		st.remeasure()
		r.takeCustody(st)
	})
	r.tend(ctx, st)

	isPrimary := seen.Term != ""
	status := contract.Status{Version: seen.Version, IsSynchronous: seen.IsSynchronous, NeedsRestart: seen.NeedsRestart, Results: results}
	report := protocol.Report{
		IsReady:     seen.IsReady && (!isPrimary || st.reconciledTerm == seen.Term),
		IsLeader:    isPrimary,
		Unreachable: seen.Unreachable,
		Conditions:  append(seen.Conditions, st.conditions()...),
		Metrics:     map[string]int64{},
		Log:         r.Journal.Lines(),
	}
	maps.Copy(report.Metrics, seen.Metrics)
	if st.restoring != nil {
		report.Metrics[protocol.MetricProgress] = st.restoring.Progress()
	}
	if b := s.Backups; b != nil {
		status.Bucket, status.RetentionDays = b.Bucket, b.RetentionDays
	}
	if isPrimary {
		status.Databases = seen.Databases
	}
	if st.custody != nil {
		r.tendArchive(st).describe(&report, &status)
	}
	for i, c := range report.Conditions {
		report.Conditions[i].Message = Shorten(r.Journal.Redact(c.Message, s.Settings))
	}
	report.Status, _ = json.Marshal(status) // Its fields always encode.
	return agent.Observation{Report: report, VirtualIPs: seen.VirtualIPs, IsSteady: report.IsReady && len(s.Tasks) == 0}
}

func (r *role) tend(ctx context.Context, st state) {
	r.chores.Start(ctx, "read log", 5*time.Second, func(ctx context.Context) error { return r.Journal.Read(ctx, st.spec.Settings) })
	if st.inForce == nil {
		return
	}
	if st.term != "" && (st.term != st.reconciledTerm || st.reconciled != st.inForce || st.hasFailed()) {
		r.chores.Start(ctx, "reconcile", time.Second, r.reconcile)
	}
	if st.inForce == st.spec {
		r.startTasks(ctx, st)
	}
}

func (st state) hasFailed() bool {
	return st.reconcileErr != nil && !errors.Is(st.reconcileErr, ErrOutdated)
}

func (st state) conditions() (all []protocol.Condition) {
	if st.spec.IsNearlyFull {
		all = append(all, protocol.Condition{
			Type: "read_only", Reason: "disk_full",
			Message: "the data volume is nearly full, so this member refuses writes as the primary; add storage",
		})
	}
	if st.term != "" && st.hasFailed() && !st.spec.MayInitialize {
		all = append(all, protocol.Condition{
			Type: "change_failed", Reason: "server_error", Message: "a user or setting is not in force: " + st.reconcileErr.Error(),
		})
	}
	if st.damage != "" {
		all = append(all, protocol.Condition{
			Type: "data_damaged", Reason: "restored_with_damage", Message: "no backup was sound, and " + st.damage,
		})
	}
	return all
}
