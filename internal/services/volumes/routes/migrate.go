package routes

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func migrateVolumeRoute() rest.Route {
	volume := rest.OpsRoute("ops.volumes.migrate", "POST", "/projects/{id}/volumes/{volume}/migrate", auth.OpsVMMigrate, "volume migrate",
		"Migrate a volume to another storage class", v1.MigrateVolume{}, v1.AcceptedVolume{}, migrateVolume)
	volume.Async, volume.Audit, volume.Status = true, rest.AuditActor, 0
	return volume
}

func migrateVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.MigrateVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	project, err := rest.Find(c, s.Catalog.Projects, "id", "project")
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	attempt.In, attempt.Org, attempt.Project = project.Value, project.Value.Org, project.Value.ID
	var a hcp.Answer
	f, err := s.Admission.FindVolume(c.Ctx, attempt, c.Params["volume"])
	if err == nil {
		a, err = s.Admission.MigrateVolume(c.Ctx, attempt, f, in.StorageClass)
	}
	a = c.NoteOutcome(attempt, a)
	if err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
