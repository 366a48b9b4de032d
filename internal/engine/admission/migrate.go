package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// mostHostChecks bounds how many hosts the driver is asked about for one migration.
const mostHostChecks = 8

// submitMigration admits an operator's migration of a VM in any project. Its Target is the VM's ID.
func (s *Service) submitMigration(ctx context.Context, a *Attempt) (hcp.Answer, error) {
	var in hcp.MigrationOptions
	if a.Call.Scope == hcp.ScopeTenant {
		return hcp.Answer{}, unknownVerb(a.Request)
	}
	if err := decode(a.Body, &in); err != nil {
		return hcp.Answer{}, err
	}
	k, err := s.Store.GetVM(ctx, "", a.Target)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && k.VM.Lifecycle == hcp.LifecycleDeleted {
		err = hcp.NotFound("VM")
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	a.In, a.Found, a.LRN = hcp.Project{}, &k, hcp.LRNOfVM(k.VM.Region, k.VM.Project, k.VM.ID)
	return s.MigrateVM(ctx, a, k, in)
}

// MigrateVM chooses a target host and asks the VM's owner for the migration. The body of the response to a dry run
// is a hcp.MigrationPlan.
func (s *Service) MigrateVM(ctx context.Context, a *Attempt, k hcp.Known, in hcp.MigrationOptions) (hcp.Answer, error) {
	if err := s.requireFormat(ctx, hcp.FormatHostMaintenance, "VMs cannot be migrated"); err != nil {
		return hcp.Answer{}, err
	}
	vm := k.VM
	if err := vm.CheckMigratable(); err != nil {
		return hcp.Answer{}, err
	}
	if err := s.refuseFrozen(ctx, a, hcp.Command{Verb: hcp.VerbMigrate, Cluster: vm.Cluster, VM: vm.ID}); err != nil {
		return hcp.Answer{}, err
	}
	// Each migration must count those before it. Between processes, the commit and the hypervisor decide.
	leave, err := s.turns.Take(ctx, "migrations on "+string(vm.Cluster))
	if err != nil {
		return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "too many migration requests are waiting for the cluster").WithHint(RepeatHint).WithCause(err)
	}
	defer leave()
	for tries := 1; ; tries++ {
		answer, err := s.tryMigration(ctx, a, k, in)
		lostHost := hcp.IsCode(err, hcp.CodeNoCapacity) && hcp.AsError(err).Reason != hcp.ReasonNoTargetHost // to another VM of the group
		if !lostHost || tries == RaceTries {
			return answer, err
		}
	}
}

func (s *Service) tryMigration(ctx context.Context, a *Attempt, k hcp.Known, in hcp.MigrationOptions) (hcp.Answer, error) {
	vm := k.VM
	cmd := hcp.Command{Verb: hcp.VerbMigrate, Cluster: vm.Cluster, VM: vm.ID}
	req, active, err := s.migrationRequest(ctx, k, in)
	if err != nil {
		return hcp.Answer{}, err
	}
	cmd.Migrate = &hcp.MigrateVM{From: req.From, To: hcp.Seat{Host: in.ToHost}, Sizes: vm.Held().Sizes(),
		IsTargetFixed: in.ToHost != "" || req.WithGroup, WithGroup: req.WithGroup}
	var rejected []hcp.RejectedHost
	if active != nil { // The owner joins that job or refuses.
		cmd.Migrate.To.Host = cmp.Or(in.ToHost, active.To.Host)
	} else if cmd.Migrate.To, rejected, err = s.chooseHost(ctx, a, req, in); err != nil {
		return hcp.Answer{}, err
	}
	answer, err := s.Send(ctx, a, cmd)
	if err != nil || !a.DryRun {
		return answer, err
	}
	plan := hcp.MigrationPlan{VM: vm.ID, From: req.From, To: cmd.Migrate.To.Host, Sizes: cmd.Migrate.Sizes, Rejected: rejected,
		Live: vm.Power == hcp.PowerRunning || vm.Power == hcp.PowerPaused}
	if vm.Group != nil {
		plan.Group = vm.Group.ID
	}
	body, err := json.Marshal(plan)
	return hcp.Answer{Status: http.StatusOK, Body: body, VM: vm.ID, DryRun: true}, err
}

// migrationRequest reads what the choice of a host depends on, and the VM's unfinished migration if it has one.
func (s *Service) migrationRequest(ctx context.Context, k hcp.Known, in hcp.MigrationOptions) (req hcp.MigrationRequest, active *hcp.MigrateVM, err error) {
	vm := k.VM
	st, err := s.Store.LoadCluster(ctx, string(vm.Cluster))
	if err != nil {
		return req, nil, err
	}
	if err := checkCanMigrate(st.Cluster, k, in); err != nil {
		return req, nil, err
	}
	zone, err := s.Catalog.Zones.Find(ctx, string(vm.Zone))
	if err != nil {
		return req, nil, err
	}
	req = hcp.MigrationRequest{VM: vm, From: k.CurrentHost(), Cluster: hcp.Candidate{Hosts: st.Cluster.Info.Hosts}, Pending: in.Planned}
	if i := slices.IndexFunc(zone.Value.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == vm.Cluster }); i >= 0 {
		req.Cluster.Member = zone.Value.Members[i]
	}
	// The bound lets the store use an index. The hypervisor has long accounted for an older migration.
	recent := filter.Test{Field: "created_at", Kind: filter.Time, Op: filter.More, Number: s.Clock.Now().Add(-24 * time.Hour).UnixMicro()}
	jobs, err := s.Store.ListJobs(ctx, persistence.JobFilter{Cluster: vm.Cluster, Kind: hcp.JobMigrate, Where: recent, Page: persistence.Page{Limit: persistence.MaxLimit}})
	if err != nil {
		return req, nil, err
	}
	for _, j := range jobs {
		m := j.Params.Migrate
		if j.VM == vm.ID && !j.State.Final() {
			active = m
		}
		if !j.State.Final() || j.State == hcp.JobSucceeded && j.FinishedAt.After(st.Cluster.Info.ProbedAt) {
			req.Pending = append(req.Pending, hcp.MigrationPlan{VM: j.VM, To: m.To.Host, Sizes: m.Sizes})
		}
	}
	if vm.Group != nil {
		err = s.addGroup(ctx, &req, in)
	}
	return req, active, err
}

func checkCanMigrate(c hcp.Cluster, k hcp.Known, in hcp.MigrationOptions) error {
	switch {
	case c.Info == nil || k.CurrentHost() == "":
		return hcp.Errorf(hcp.CodeUnavailable, "host_unknown", "HCP has not seen which host has the VM yet").WithHint("try again after the next inventory scan")
	case !c.Info.Capabilities.Has(hcp.CapMigrate):
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "cluster %q cannot migrate VMs: %s", c.Name,
			cmp.Or(c.Info.Capabilities[hcp.CapMigrate].Reason, "its driver does not support migration")).WithDetail("capability", hcp.CapMigrate)
	case c.Maintenance:
		return hcp.Errorf(hcp.CodeConflict, "maintenance", "cluster %q is in maintenance mode", c.Name).WithHint("take the cluster out of maintenance mode first")
	case in.ToHost != "" && !slices.Contains(c.HostNames(), in.ToHost):
		return hcp.UnknownHost(c.Name, in.ToHost)
	case in.ToHost == k.CurrentHost(), in.FromHost != "" && in.FromHost != k.CurrentHost():
		return hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM is already on host %s", k.CurrentHost()).WithHint("no action is needed")
	case k.OnLostHost():
		return hcp.Errorf(hcp.CodeConflict, "cannot_migrate", "the VM's host %s is unreachable", k.CurrentHost()).WithHint("a VM can only migrate from a host that responds")
	}
	return nil
}

// addGroup adds the members of the VM's placement group, and the size of those that must follow it.
func (s *Service) addGroup(ctx context.Context, req *hcp.MigrationRequest, in hcp.MigrationOptions) (err error) {
	vm := req.VM
	if req.Members, err = s.Store.GroupMembers(ctx, vm.Group.ID, ""); err != nil {
		return err
	}
	for _, p := range in.Planned {
		if p.Group == vm.Group.ID {
			req.Members = append(req.Members, hcp.GroupMember{VM: p.VM, Cluster: vm.Cluster, Host: p.To, IsIncoming: true})
		}
	}
	req.WithGroup = in.WithGroup && vm.Group.Hard && vm.Group.Rule == hcp.RuleAffinity
	for _, m := range req.Members {
		isLeaving := func(o hcp.GroupMember) bool { return o.VM == m.VM && o.IsIncoming }
		if !req.WithGroup || m.VM == vm.ID || m.Host != req.From || slices.ContainsFunc(req.Members, isLeaving) {
			continue
		}
		follower, err := s.Store.GetVM(ctx, "", string(m.VM))
		if err != nil {
			return err
		}
		req.Followers = req.Followers.Plus(follower.VM.Held().Sizes())
	}
	return nil
}

// chooseHost returns the best host that the driver accepts too.
func (s *Service) chooseHost(ctx context.Context, a *Attempt, req hcp.MigrationRequest, in hcp.MigrationOptions) (hcp.Seat, []hcp.RejectedHost, error) {
	if in.ToHost != "" {
		req.Cluster.Hosts = slices.DeleteFunc(slices.Clone(req.Cluster.Hosts), func(h hcp.Host) bool { return h.Name != in.ToHost })
	}
	ranked, rejected := req.RankHosts()
	for _, seat := range ranked[:min(len(ranked), mostHostChecks)] {
		_, err := s.Send(ctx, a, hcp.Command{Verb: hcp.VerbClusterCheckMigration, Cluster: req.VM.Cluster, VM: req.VM.ID,
			Machine: &hcp.ProviderRef{ID: req.VM.Ref.ID, Host: req.From}, Migrate: &hcp.MigrateVM{From: req.From, To: seat}})
		if err == nil || hcp.AsError(err).Reason != "cannot_migrate" {
			return seat, rejected, err
		}
		rejected = append(rejected, hcp.RejectedHost{Host: seat.Host, Reason: "cannot_migrate", Message: hcp.AsError(err).Message})
	}
	return hcp.Seat{}, nil, hcp.MigrationRefusal(rejected)
}
