package resources

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

func independentVolume() object.Type {
	origin := func(name, doc string) object.Field {
		return object.Field{Name: name, Doc: doc, Historic: true, Unreadable: true}
	}
	return object.Type{
		Name: "independent_volume", Noun: "independent volume", Parents: []string{"project"},
		Doc: "A volume that belongs to no VM, so its data survives the replacement of a VM. Attach it with " +
			"`lotuscloud_volume_attachment`. No change of an attribute replaces it: a plan that cannot be applied in place fails. " +
			"Destroying it deletes its data permanently, even if the project has a recycle bin.",
		Example: `resource "lotuscloud_independent_volume" "data" {
  name     = "data"
  size_gib = 100
  near_vm  = "db-1"
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required,
				Doc: "The name, which is unique among the project's independent volumes. It can change while the volume is detached."},
			{Name: "description", AllowEmpty: true, Doc: "A description of the volume."},
			{Name: "labels", Kind: object.Map, AllowEmpty: true, Doc: "All labels of the volume."},
			{Name: "size_gib", Kind: object.Int, Use: object.OptionalComputed,
				Doc: "The size in GiB. It can grow, but not shrink. It is required, except for a copy, which has the size of its source."},
			{Name: "zone", Use: object.OptionalComputed, Historic: true,
				Doc: "The zone. Defaults to that of `near_vm` or of the source. A plan with another zone fails."},
			{Name: "storage_class", Use: object.OptionalComputed, Historic: true,
				Doc: "One of the zone's storage classes. Defaults to the storage of boot disks. A plan with another class fails."},
			{Name: "deletion_protection", Kind: object.Bool, Doc: "Refuse to destroy the volume."},
			origin("near_vm", "The ID, LRN or name of a VM that must be able to attach the volume."),
			origin("from_volume", "The independent volume to clone."),
			origin("from_snapshot", "The volume snapshot to restore."),
			origin("from_backup", "The backup to restore."),
			origin("backup_disk", "The disk of `from_backup` to restore, if it has several."),
			origin("key", "The ID, LRN or name of the key to encrypt the volume with. A plan with another key fails."),
			{Name: "key_id", Use: object.Computed, Doc: "The ID of the key that the volume is encrypted with. A copy has that of its source."},
			{Name: "migrated_to", Use: object.Computed, Doc: "The storage class to which an operator has migrated the volume."},
			{Name: "serial", Use: object.Computed, Doc: "The serial number, which ends the disk's name in `/dev/disk/by-id`."},
			{Name: "usable", Kind: object.Bool, Use: object.Computed, Doc: "False while the volume's state is `missing`, `unknown`, " +
				"`error` or `deleting`. A plan then has an update, which checks the volume again and fails unless it has recovered."},
			{Name: "created_at", Use: object.Computed, Doc: "When it was created."},
		},
		Read: readIndependentVolume, Plan: planIndependentVolume, Create: createIndependentVolume,
		Update: updateIndependentVolume, Delete: deleteIndependentVolume, PlanDelete: checkVolumeUnprotected,
	}
}

// getIndependentVolume does not find a volume that belongs to a VM.
func getIndependentVolume(ctx context.Context, p *client.Project, ref string) (v1.Volume, error) {
	found, err := p.GetVolume(ctx, ref)
	if err == nil && !found.Independent || hasReason(err, "ambiguous") {
		return v1.Volume{}, hcp.NotFound("independent volume")
	}
	return found, err
}

func readIndependentVolume(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	found, err := getIndependentVolume(ctx, s.Project(key.String("project")), key.String("id"))
	if found.MigratedTo != "" && found.MigratedTo == key["storage_class"] {
		found.StorageClass = found.MigratedTo
	}
	values, err := object.From(found, err)
	if found.Key != "" {
		values = values.With("key_id", found.Key)
	}
	return values.With("usable", checkUsable(found) == nil), err
}

// checkUsable returns what is wrong with a volume, and the remedy.
func checkUsable(v v1.Volume) error {
	var hint string
	switch v.State {
	case hcp.VolumeMissing:
		hint = "once its disk is back, run hcpctl volume attach VM " + string(v.ID) + "; to give up its data, use tofu apply -replace=ADDRESS"
		if v.VM != "" {
			hint = "apply again once its disk is back; to give up its data, use tofu apply -replace=ADDRESS"
		}
	case hcp.VolumeUnknown, hcp.VolumeError, hcp.VolumeDeleting:
		hint = "see its last job with hcpctl volume get " + string(v.ID)
	default:
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "volume_"+string(v.State), "the volume's state is %s", v.State).WithHint(hint)
}

func planIndependentVolume(ctx context.Context, s *session.Session, p *object.Plan) error {
	old, size := p.Old.Int("size_gib"), p.New.Int("size_gib")
	isSizeKnown := object.IsKnown(p.New["size_gib"])
	switch {
	case isSizeKnown && (size < 1 || size > hcp.MaxVolumeGiB):
		return fmt.Errorf("size_gib is %d, but must be between 1 and %d", size, hcp.MaxVolumeGiB)
	case p.Old == nil:
		return checkNewVolume(ctx, s, p)
	case len(p.Replace) > 0 && !object.IsKnown(p.New["project"]):
		return errors.New("project is unknown until the apply, which would replace the volume and delete its data; use a known value")
	case len(p.Replace) > 0:
		return cannotMove("project", p.Old.String("project"), p.New.String("project"))
	case isSizeKnown && size < old:
		return fmt.Errorf("the volume has %d GiB and cannot shrink to %d GiB; set size_gib to at least %[1]d, "+
			"or copy the data to a smaller volume", old, size)
	}
	for _, name := range []string{"from_volume", "from_snapshot", "from_backup"} {
		if want := p.Config.String(name); want != "" && want != p.Old[name] {
			p.Warnings = append(p.Warnings, "The volume keeps its data, because "+name+" is used only when a volume is created. "+
				"To get a copy of that source, add another volume.")
		}
	}
	if err := checkVolumeLocation(ctx, s, p); err != nil {
		return err
	}
	if err := checkVolumeKey(ctx, s, p); err != nil {
		return err
	}
	now, err := s.Project(p.Old.String("project")).GetVolume(ctx, p.Old.String("id"))
	if p.Old["usable"] == false {
		p.New["usable"] = true // Without a change, Terraform would report that the volume matches the configuration.
	}
	if checkUsable(now) != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The volume's state is %s. For details, see hcpctl volume get %s.", now.State, now.ID))
	}
	if !p.Has("name") { // A plan with -refresh=false must work although the volume is gone.
		return nil
	}
	s.Renames.Store(namedref.Volume+"/"+p.New.String("name"), p.Old["id"])
	if err == nil && now.VM != "" && object.IsKnown(p.New["name"]) {
		return fmt.Errorf("the volume cannot be renamed while VM %s has it; keep its name, or remove its attachment first", now.VMName)
	}
	return err
}

func cannotMove(attribute, old, want string) error {
	return fmt.Errorf("%s cannot be changed from %q to %q, and a replacement would delete the volume's data; restore the value, "+
		"or add another volume and copy the data to it", attribute, old, want)
}

// checkVolumeLocation refuses another zone or storage class. The plan does not show them, because they are Historic.
// A value that is unknown is checked when the apply repeats the plan.
func checkVolumeLocation(ctx context.Context, s *session.Session, p *object.Plan) error {
	zone, class := p.Config.String("zone"), p.Config.String("storage_class")
	if class == p.Old["storage_class"] || class == p.Old["migrated_to"] {
		class = ""
	}
	if class == "" && (zone == "" || zone == p.Old["zone"]) {
		return nil
	}
	project := s.Project(p.Old.String("project"))
	now, err := project.GetVolume(ctx, p.Old.String("id"))
	switch {
	case err != nil:
		return err
	case class != "" && class != now.StorageClass:
		return cannotMove("storage_class", now.StorageClass, class)
	case zone == "":
		return nil
	}
	zones, err := namedref.List(ctx, project, "zone")
	if id := zones.Resolve(zone, ""); err == nil && zone != now.Zone && (id == "" || id != zones.Resolve(now.Zone, "")) {
		return cannotMove("zone", now.Zone, zone)
	}
	return err
}

// checkVolumeKey refuses a key that the volume is not encrypted with, which the plan would otherwise ignore.
func checkVolumeKey(ctx context.Context, s *session.Session, p *object.Plan) error {
	want, have := p.Config.String("key"), p.Old.String("key_id")
	switch {
	case want == "" || want == have:
		return nil
	case have == "":
		return cannotMove("key", "", want)
	}
	keys, err := namedref.Keys(ctx, s.Project(p.Old.String("project")))
	if err == nil && keys.Differs(want, p.Old.String("key"), have) {
		return cannotMove("key", keys.Spell(have), want)
	}
	return err
}

// checkNewVolume validates what is known of a new volume with a dry run.
func checkNewVolume(ctx context.Context, s *session.Session, p *object.Plan) error {
	var in v1.CreateIndependentVolume
	if !object.IsKnown(p.New["project"]) || slices.ContainsFunc(slices.Collect(maps.Keys(p.Config)), func(name string) bool {
		return name != "near_vm" && !object.IsKnown(p.Config[name])
	}) {
		return nil
	}
	if err := p.Config.Into(&in); err != nil {
		return err
	}
	return certainRefusal(s.Project(p.New.String("project")).Volumes().Create(ctx, in, client.DryRun()))
}

func createIndependentVolume(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	var in v1.CreateIndependentVolume
	if err := want.Into(&in); err != nil {
		return "", nil, err
	}
	p := s.Project(want.String("project"))
	accepted, err := submitJob(ctx, func() (client.Accepted, error) { return p.Volumes().Create(ctx, in) })
	if err != nil {
		return "", nil, err
	}
	return string(accepted.Volume.ID), func(ctx context.Context) error { return session.Await(ctx, p, accepted.Job) }, nil
}

func updateIndependentVolume(ctx context.Context, s *session.Session, c object.Change) error {
	p, id := s.Project(c.Old.String("project")), c.Old.String("id")
	patch := c.Only("name", "description", "labels", "deletion_protection")
	if labels, isSet := patch["labels"].(map[string]any); isSet {
		patch["labels"] = replacingEntries(c.Old["labels"], labels)
	}
	if len(patch) > 0 {
		if err := runJob(ctx, p, func() (client.Accepted, error) { return p.Volumes().Patch(ctx, id, patch) }); err != nil {
			return err
		}
	}
	if c.Has("usable") { // It comes after the patch, so that the protection of a lost volume can be disabled.
		if err := recheckVolume(ctx, p, id); err != nil {
			return err
		}
	}
	if !c.Has("size_gib") {
		return nil
	}
	return runJob(ctx, p, func() (client.Accepted, error) {
		return p.Volumes().Grow(ctx, id, v1.GrowVolume{SizeGiB: c.New.Int("size_gib")})
	})
}

// recheckVolume has HCP look for a volume on the hypervisor, which it can do only through the VM that has it.
func recheckVolume(ctx context.Context, p *client.Project, id string) error {
	now, err := p.GetVolume(ctx, id)
	if err == nil && now.VM != "" {
		if err := runJob(ctx, p, func() (client.Accepted, error) { return p.RefreshVM(ctx, string(now.VM)) }); err != nil {
			return err
		}
		now, err = p.GetVolume(ctx, id)
	}
	if err != nil {
		return err
	}
	return checkUsable(now)
}

// checkVolumeUnprotected fails the plan, because the apply would detach the volume before HCP refuses to delete it.
// HCP exempts a volume whose create has failed.
func checkVolumeUnprotected(ctx context.Context, s *session.Session, have object.Values) error {
	if !have.Bool("deletion_protection") {
		return nil
	}
	if have["usable"] == false {
		if _, err := s.Project(have.String("project")).Volumes().Delete(ctx, have.String("id"), client.DryRun()); err == nil {
			return nil
		}
	}
	return errProtected("volume")
}

// deleteIndependentVolume never detaches the volume: a VM that still has it may belong to another configuration.
func deleteIndependentVolume(ctx context.Context, s *session.Session, have object.Values) error {
	p := s.Project(have.String("project"))
	return runJob(ctx, p, func() (client.Accepted, error) { return p.Volumes().Delete(ctx, have.String("id")) })
}
