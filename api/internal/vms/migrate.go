package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func migrateRoutes() []Route {
	volume := opsRoute("ops.volumes.migrate", "POST", "/projects/{id}/volumes/{volume}/migrate", auth.OpsVMMigrate, "volume migrate",
		"Migrate a volume to another storage class", v1.MigrateVolume{}, v1.AcceptedVolume{}, (*Server).migrateVolume)
	volume.Async, volume.Audit, volume.Status = true, AuditActor, 0
	return []Route{
		opsVMJobRoute("ops.vms.migrate", "/migrate", auth.OpsVMMigrate, "vm migrate",
			"Migrate a VM to another host of its cluster, or its boot disk to another storage class", v1.MigrateVM{}, (*Server).migrateVM),
		opsVMJobRoute("ops.vms.set_ha", "/ha", auth.OpsVMHA, "vm ha enable",
			"Turn the hypervisor's high availability on or off for a VM", v1.SetHA{}, (*Server).setHA),
		volume,
	}
}

func (s *Server) migrateVM(c *call) (answer, error) {
	var in v1.MigrateVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if in.ToHost != "" && in.StorageClass != "" {
		return answer{}, badField("/storage_class", "not_allowed", "to_host and storage_class cannot be combined; migrate the disk first")
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	var a hcp.Answer
	if in.StorageClass != "" {
		a, err = s.Admission.MigrateDisk(c.ctx, attempt, k, in.StorageClass)
	} else {
		a, err = s.Admission.MigrateVM(c.ctx, attempt, k, hcp.MigrationOptions{ToHost: in.ToHost})
	}
	a = c.noteOutcome(attempt, a)
	if err != nil {
		return answer{}, err
	}
	if c.isDryRun {
		return answer{status: a.Status, raw: a.Body}, nil
	}
	return c.accepted(a), nil
}

func (s *Server) migrateVolume(c *call) (answer, error) {
	var in v1.MigrateVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	project, err := the(c, s.projects, "id", "project")
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	attempt.In, attempt.Org, attempt.Project = project.Value, project.Value.Org, project.Value.ID
	var a hcp.Answer
	f, err := s.Admission.FindVolume(c.ctx, attempt, c.params["volume"])
	if err == nil {
		a, err = s.Admission.MigrateVolume(c.ctx, attempt, f, in.StorageClass)
	}
	a = c.noteOutcome(attempt, a)
	if err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) setHA(c *call) (answer, error) {
	var in v1.SetHA
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.SetHA(c.ctx, attempt, k, in.Enabled)
	a = c.noteOutcome(attempt, a)
	if err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
