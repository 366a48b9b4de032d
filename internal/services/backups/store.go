package backups

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// Service does the work on backups that belongs to no single job. It keeps nothing in memory.
type Service struct {
	Store     persistence.Store
	Submitter resource.Submitter
	Vault     *backuptarget.Vault
	Clock     clock.Clock
	NewID     func(hcp.IDKind) string
	// Call is the API request that the work belongs to, if there is one.
	Call hcp.Call
}

// submit makes a request in the name of actor, by default about a backup. Requests with the same verb and occasion take effect once.
func (s Service) submit(ctx context.Context, actor, occasion string, r resource.Request) (hcp.Answer, error) {
	r.Kind, r.Call = cmp.Or(r.Kind, KindBackup), s.Call
	r.Call.RequestID, r.Call.Within = hcp.RequestID(s.NewID(hcp.KindRequest)), s.Call.RequestID
	r.Call.Actor, r.Call.Scope, r.Call.Action = actor, cmp.Or(s.Call.Scope, hcp.ScopeTenant), r.Kind+"."+r.Verb
	key := r.Verb + " " + occasion // The key of a client has no spaces.
	if !r.DryRun {
		r.Key = &hcp.IdempotencyKey{Principal: actor, Project: r.Project, Method: http.MethodPost,
			Path: "/v1/projects/" + string(r.Project) + "/backups", Key: key, Fingerprint: key}
	}
	return s.Submitter.Submit(ctx, r)
}

// mayPass reports whether a request has no result yet.
func mayPass(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || hcp.IsCode(err, hcp.CodeUnavailable) || isHeld(err))
}

func isHeld(err error) bool {
	return backuptarget.HasReason(err, "frozen") || backuptarget.HasReason(err, "observe_mode")
}

func allBackups(ctx context.Context, store persistence.Store) ([]Backup, error) {
	return kind.List[Spec, Status](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindBackup})
}

func allSchedules(ctx context.Context, store persistence.Store) ([]Schedule, error) {
	return kind.List[ScheduleSpec, ScheduleStatus](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindSchedule})
}

// backupsIn returns a project's backups in one repository.
func backupsIn(ctx context.Context, store persistence.Store, project hcp.ProjectID, target string, name hcp.ProjectID) ([]Backup, error) {
	all, err := kind.List[Spec, Status](ctx, store, persistence.ResourceFilter{Project: project, Kind: KindBackup})
	return slices.DeleteFunc(all, func(b Backup) bool { return b.Status.Private.Target != target || b.Status.Private.Project != name }), err
}

// eachVM visits the VMs that match a filter and can have backups, now or once a fault is repaired. It keeps one page in memory.
func eachVM(ctx context.Context, store persistence.Store, f persistence.VMFilter, visit func(hcp.VM)) error {
	for f.Page.Limit = persistence.MaxLimit; ; {
		rows, err := store.ListVMs(ctx, f)
		for _, k := range rows {
			if k.VM.HoldsName() && k.VM.Lifecycle != hcp.LifecycleCreating {
				visit(k.VM)
			}
		}
		if err != nil || len(rows) < f.Page.Limit {
			return err
		}
		last := rows[len(rows)-1].VM
		f.Page.After = &persistence.Position{CreatedAt: last.CreatedAt, ID: string(last.ID)}
	}
}
