package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/admission"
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
	a, err := c.submitted(func(attempt *admission.Attempt) (hcp.Answer, error) {
		if in.StorageClass != "" {
			return s.Admission.MigrateDisk(c.ctx, attempt, k, in.StorageClass)
		}
		return s.Admission.MigrateVM(c.ctx, attempt, k, hcp.MigrationOptions{ToHost: in.ToHost})
	})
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
	a, err := c.submitted(func(attempt *admission.Attempt) (hcp.Answer, error) {
		attempt.In, attempt.Org, attempt.Project = project.Value, project.Value.Org, project.Value.ID
		f, err := s.Admission.FindVolume(c.ctx, attempt, c.params["volume"])
		if err != nil {
			return hcp.Answer{}, err
		}
		return s.Admission.MigrateVolume(c.ctx, attempt, f, in.StorageClass)
	})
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
	a, err := c.submitted(func(attempt *admission.Attempt) (hcp.Answer, error) {
		return s.Admission.SetHA(c.ctx, attempt, k, in.Enabled)
	})
	if err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

// submitted runs an attempt, and notes its outcome.
func (c *call) submitted(submit func(*admission.Attempt) (hcp.Answer, error)) (hcp.Answer, error) {
	attempt := c.attempt()
	a, err := submit(attempt)
	return c.noteOutcome(attempt, a), err
}
