package routes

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
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// backupTargetRoutes returns the operators' routes about backups.
func backupTargetRoutes() []rest.Route {
	const target = "/providers/{provider}"
	batch := func(verb, summary string, do importFunc) rest.Route {
		r := rest.OpsRoute("ops.backups."+verb, "POST", target+"/"+verb+"-backups", auth.OpsBackupImport, "backup-target "+verb, summary,
			v1.ImportBackups{}, v1.BackupImport{}, do.handle)
		r.Status = http.StatusOK
		return r
	}
	check := rest.OpsRoute("ops.backups.check", "POST", target+"/repositories/{repository}/check", auth.ProviderCheck, "backup-target check",
		"Read all data of a backup repository", nil, v1.RepositoryCheck{}, checkRepository)
	check.Async, check.Audit, check.Status = true, rest.AuditActor, 0
	unprotected := rest.OpsRoute("ops.backups.unprotected", "GET", "/unprotected-vms", auth.OpsVMRead, "backup-target unprotected-vms",
		"List the VMs without a recent good backup", nil, v1.Page[v1.UnprotectedVM]{}, listUnprotected)
	unprotected.Query = []rest.Param{{Name: "max_age", Type: "string",
		Doc: "How old a backup may be, such as 48h, whatever the VM's schedule"}}
	return []rest.Route{
		rest.OpsRoute("ops.backups.repositories", "GET", target+"/repositories", auth.ProviderRead, "backup-target repositories",
			"List the repositories on a backup target", nil, v1.Page[v1.BackupRepository]{}, listRepositories),
		check,
		batch("import", "Add a repository's backups to a project, read-only", backups.Service.Import),
		batch("adopt", "Make a project's imported backups writable", backups.Service.Adopt),
		batch("release", "Remove a project's read-only backups from the database", backups.Service.Release),
		unprotected,
		rest.OpsRoute("ops.backups.failing_schedules", "GET", "/failing-backup-schedules", auth.OpsVMRead, "backup-target failing-schedules",
			"List the backup schedules whose last run had an error", nil, v1.Page[v1.FailingSchedule]{}, listFailingSchedules),
	}
}

func backupService(s *rest.Server, c *rest.Call) backups.Service {
	vault := &backuptarget.Vault{Providers: s.Backends}
	service := backups.Service{Store: s.Store, Submitter: s.Admission, Vault: vault, Clock: s.Clock, NewID: s.IDs.New}
	if c.Route != nil && c.Route.Mutates() {
		service.Call = c.HCPCall()
	}
	return service
}

// theBackupTarget takes no setup lock, because its callers change no provider.
func theBackupTarget(c *rest.Call) (backuptarget.Target, error) {
	table := catalog.NewTable[backend.Provider](c.Server.Store, c.Server.Clock, persistence.RecordProvider, "provider")
	r, err := rest.FindFresh(c, table, string(persistence.RecordProvider), "provider")
	if err == nil && r.Value.Service != backuptarget.Service {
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

func listed[T any](items []T, err error) (rest.Answer, error) {
	return rest.OKOr(v1.Page[T]{Items: rest.EmptyIfNil(items)}, err)
}

func listRepositories(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	t, err := theBackupTarget(c)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SuspendRead() // The target is asked.
	return listed(backupService(s, c).Repositories(c.Ctx, t.ID))
}

func checkRepository(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	t, err := theBackupTarget(c)
	name, nameErr := repositoryName(c.Params["repository"])
	if err := cmp.Or(err, nameErr); err != nil {
		return rest.Answer{}, err
	}
	all, err := backupService(s, c).Repositories(c.Ctx, t.ID)
	if err != nil {
		return rest.Answer{}, err
	} else if !slices.ContainsFunc(all, func(r v1.BackupRepository) bool { return r.Name == string(name) }) {
		return rest.Answer{}, hcp.NotFound("repository").WithHint("hcpctl backup-target repositories lists them")
	}
	attempt := c.Attempt()
	attempt.Kind, attempt.Verb = backups.KindCheck, resource.Create
	attempt.Body, err = json.Marshal(map[string]string{"name": t.ID + "-" + string(name), "target": t.ID, "repository": string(name)})
	if err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Admission.Admit(c.Ctx, attempt)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

type importFunc func(backups.Service, context.Context, backups.Import) (v1.BackupImport, error)

func (do importFunc) handle(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.ImportBackups
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	t, err := theBackupTarget(c)
	name, nameErr := repositoryName(in.Repository)
	ref, refErr := catalog.Ref(c.Ctx, s.Store, "", in.Project, "project")
	if err := cmp.Or(err, nameErr, refErr); err != nil {
		return rest.Answer{}, err
	}
	project, err := s.Catalog.Projects.Fresh(c.Ctx, ref)
	if err != nil {
		return rest.Answer{}, catalog.InField(err, "/project")
	}
	if err := rest.CheckTenant(project.Value.ID); err != nil && name != project.Value.ID { // No other project can import its repository.
		return rest.Answer{}, err
	}
	result, err := do(backupService(s, c), c.Ctx, backups.Import{
		Target: t, Repository: name, Project: project.Value, Password: in.Password, After: in.After,
		Actor: c.Identity.Subject, DryRun: c.IsDryRun,
	})
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{Subject: t.LRN(), Status: http.StatusOK, Body: result})
}

func listUnprotected(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	maxAge, err := c.Duration("max_age", 0, time.Minute, 87600*time.Hour)
	if err != nil {
		return rest.Answer{}, err
	}
	vms, err := backupService(s, c).Unprotected(c.Ctx, maxAge)
	for i := range vms {
		vms[i].ProjectName = nameOfProject(s, c.Ctx, vms[i].Project)
	}
	return listed(vms, err)
}

func listFailingSchedules(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	schedules, err := backupService(s, c).FailingSchedules(c.Ctx)
	for i := range schedules {
		schedules[i].ProjectName = nameOfProject(s, c.Ctx, schedules[i].Project)
	}
	return listed(schedules, err)
}

// nameOfProject returns the ID if the project cannot be read.
func nameOfProject(s *rest.Server, ctx context.Context, id hcp.ProjectID) string {
	project, _ := s.Catalog.Projects.Find(ctx, string(id))
	return cmp.Or(project.Value.Name, string(id))
}
