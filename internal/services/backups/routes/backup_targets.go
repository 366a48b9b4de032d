package api

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// backupTargetRoutes returns the operators' routes about backups.
func backupTargetRoutes() []Route {
	const target = "/providers/{provider}"
	batch := func(verb, summary string, do importFunc) Route {
		r := opsRoute("ops.backups."+verb, "POST", target+"/"+verb+"-backups", auth.OpsBackupImport, "backup-target "+verb, summary,
			v1.ImportBackups{}, v1.BackupImport{}, do.handle)
		r.Status = http.StatusOK
		return r
	}
	check := opsRoute("ops.backups.check", "POST", target+"/repositories/{repository}/check", auth.ProviderCheck, "backup-target check",
		"Read all data of a backup repository", nil, v1.RepositoryCheck{}, (*Server).checkRepository)
	check.Async, check.Audit, check.Status = true, AuditActor, 0
	unprotected := opsRoute("ops.backups.unprotected", "GET", "/unprotected-vms", auth.OpsVMRead, "backup-target unprotected-vms",
		"List the VMs without a recent good backup", nil, v1.Page[v1.UnprotectedVM]{}, (*Server).listUnprotected)
	unprotected.Query = []Param{{Name: "max_age", Type: "string", Doc: "How old a backup may be, such as 48h, whatever the VM's schedule"}}
	return []Route{
		opsRoute("ops.backups.repositories", "GET", target+"/repositories", auth.ProviderRead, "backup-target repositories",
			"List the repositories on a backup target", nil, v1.Page[v1.BackupRepository]{}, (*Server).listRepositories),
		check,
		batch("import", "Add a repository's backups to a project, read-only", backups.Service.Import),
		batch("adopt", "Make a project's imported backups writable", backups.Service.Adopt),
		batch("release", "Remove a project's read-only backups from the database", backups.Service.Release),
		unprotected,
		opsRoute("ops.backups.failing_schedules", "GET", "/failing-backup-schedules", auth.OpsVMRead, "backup-target failing-schedules",
			"List the backup schedules whose last run had an error", nil, v1.Page[v1.FailingSchedule]{}, (*Server).listFailingSchedules),
	}
}

func (s *Server) backups(c *call) backups.Service {
	vault := &backuptarget.Vault{Providers: s.Setup.Registry}
	service := backups.Service{Store: s.Store, Submitter: s.Admission, Vault: vault, Clock: s.Clock, NewID: s.IDs.New}
	if c.route != nil && c.route.Mutates() {
		service.Call = c.hcpCall()
	}
	return service
}

// theBackupTarget takes no setup lock, because its callers change no provider.
func (c *call) theBackupTarget() (backuptarget.Target, error) {
	table := catalog.NewTable[backend.Provider](c.s.Store, c.s.Clock, persistence.RecordProvider, "provider")
	r, err := theFresh(c, table, string(persistence.RecordProvider), "provider")
	if err == nil && r.Value.Service != backend.Backup {
		err = hcp.Errorf(hcp.CodeConflict, "not_a_backup_target", "the provider %s is not a backup target", r.Name).
			WithHint("hcpctl provider list shows the service of each provider")
	}
	return backuptarget.Target{Provider: r.Value}, err
}

func repositoryName(name string) (hcp.ProjectID, error) {
	if name != "" && !hcp.IsID(hcp.KindProject, name) {
		return "", hcp.InvalidField("/repository", "invalid_repository", "the repository must be the ID of the project that created it")
	}
	return hcp.ProjectID(name), nil
}

func listed[T any](items []T, err error) (answer, error) {
	return okOrError(v1.Page[T]{Items: emptyIfNil(items)}, err)
}

func (s *Server) listRepositories(c *call) (answer, error) {
	t, err := c.theBackupTarget()
	if err != nil {
		return answer{}, err
	}
	c.suspendRead() // The target is asked.
	return listed(s.backups(c).Repositories(c.ctx, t.ID))
}

func (s *Server) checkRepository(c *call) (answer, error) {
	t, err := c.theBackupTarget()
	name, nameErr := repositoryName(c.params["repository"])
	if err := cmp.Or(err, nameErr); err != nil {
		return answer{}, err
	}
	all, err := s.backups(c).Repositories(c.ctx, t.ID)
	if err != nil {
		return answer{}, err
	} else if !slices.ContainsFunc(all, func(r v1.BackupRepository) bool { return r.Name == string(name) }) {
		return answer{}, hcp.NotFound("repository").WithHint("hcpctl backup-target repositories lists them")
	}
	attempt := c.attempt()
	attempt.Kind, attempt.Verb = backups.KindCheck, resource.Create
	attempt.Body, err = json.Marshal(map[string]string{"name": t.ID + "-" + string(name), "target": t.ID, "repository": string(name)})
	if err != nil {
		return answer{}, err
	}
	a, err := s.Admission.Admit(c.ctx, attempt)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

type importFunc func(backups.Service, context.Context, backups.Import) (v1.BackupImport, error)

func (do importFunc) handle(s *Server, c *call) (answer, error) {
	var in v1.ImportBackups
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	t, err := c.theBackupTarget()
	name, nameErr := repositoryName(in.Repository)
	ref, refErr := catalog.Ref("", in.Project, "project")
	if err := cmp.Or(err, nameErr, refErr); err != nil {
		return answer{}, err
	}
	project, err := s.catalog.Projects.Fresh(c.ctx, ref)
	if err != nil {
		return answer{}, catalog.InField(err, "/project")
	}
	result, err := do(s.backups(c), c.ctx, backups.Import{
		Target: t, Repository: name, Project: project.Value, Password: in.Password, After: in.After,
		Actor: c.identity.Subject, DryRun: c.isDryRun,
	})
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, change{subject: t.LRN(), status: http.StatusOK, body: result})
}

func (s *Server) listUnprotected(c *call) (answer, error) {
	maxAge, err := c.duration("max_age", 0, time.Minute, 87600*time.Hour)
	if err != nil {
		return answer{}, err
	}
	vms, err := s.backups(c).Unprotected(c.ctx, maxAge)
	for i := range vms {
		vms[i].ProjectName = s.nameOfProject(c.ctx, vms[i].Project)
	}
	return listed(vms, err)
}

func (s *Server) listFailingSchedules(c *call) (answer, error) {
	schedules, err := s.backups(c).FailingSchedules(c.ctx)
	for i := range schedules {
		schedules[i].ProjectName = s.nameOfProject(c.ctx, schedules[i].Project)
	}
	return listed(schedules, err)
}

// nameOfProject returns the ID if the project cannot be read.
func (s *Server) nameOfProject(ctx context.Context, id hcp.ProjectID) string {
	project, _ := s.catalog.Projects.Find(ctx, string(id))
	return cmp.Or(project.Value.Name, string(id))
}
