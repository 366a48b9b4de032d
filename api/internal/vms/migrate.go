package vms

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func migrateRoutes() []rest.Route {
	return []rest.Route{
		opsVMJobRoute("ops.vms.migrate", "/migrate", auth.OpsVMMigrate, "vm migrate",
			"Migrate a VM to another host of its cluster, or its boot disk to another storage class", v1.MigrateVM{}, migrateVM),
		opsVMJobRoute("ops.vms.set_ha", "/ha", auth.OpsVMHA, "vm ha enable",
			"Turn the hypervisor's high availability on or off for a VM", v1.SetHA{}, setHA),
	}
}

func migrateVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.MigrateVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if in.ToHost != "" && in.StorageClass != "" {
		return rest.Answer{}, rest.BadField("/storage_class", "not_allowed",
			"to_host and storage_class cannot be combined; migrate the disk first")
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	var a hcp.Answer
	if in.StorageClass != "" {
		a, err = s.Admission.MigrateDisk(c.Ctx, attempt, k, in.StorageClass)
	} else {
		a, err = s.Admission.MigrateVM(c.Ctx, attempt, k, hcp.MigrationOptions{ToHost: in.ToHost})
	}
	a = c.NoteOutcome(attempt, a)
	if err != nil {
		return rest.Answer{}, err
	}
	if c.IsDryRun {
		return rest.Answer{Status: a.Status, Raw: a.Body}, nil
	}
	return c.Accepted(a), nil
}

func setHA(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SetHA
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.SetHA(c.Ctx, attempt, k, in.Enabled)
	a = c.NoteOutcome(attempt, a)
	if err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
