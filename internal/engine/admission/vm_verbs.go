package admission

import (
	"context"
	"slices"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// vmVerb admits a request about an existing VM, whose body is the attempt's.
type vmVerb func(s *Service, ctx context.Context, a *Attempt, k hcp.Known) (hcp.Answer, error)

// vmVerbs are the verbs of an existing VM. The routes of the API call the same methods.
func vmVerbs() map[hcp.Verb]vmVerb {
	return map[hcp.Verb]vmVerb{
		hcp.VerbStart:             plain(hcp.VerbStart),
		hcp.VerbReboot:            plain(hcp.VerbReboot),
		hcp.VerbRefresh:           plain(hcp.VerbRefresh),
		hcp.VerbPause:             plain(hcp.VerbPause, hcp.CapPause),
		hcp.VerbSuspend:           plain(hcp.VerbSuspend, hcp.CapSuspend),
		hcp.VerbResume:            plain(hcp.VerbResume, hcp.CapPause, hcp.CapSuspend),
		hcp.VerbStop:              withBody((*Service).StopVM),
		hcp.VerbUpdate:            withBody((*Service).UpdateVM),
		hcp.VerbResize:            withBody((*Service).ResizeVM),
		hcp.VerbSnapshot:          withBody((*Service).SnapshotVM),
		hcp.VerbRebuild:           withBody((*Service).RebuildVM),
		hcp.VerbAddNIC:            withBody((*Service).AddNIC, hcp.CapNICs),
		hcp.VerbRemoveNIC:         withBody((*Service).removeNIC, hcp.CapNICs),
		hcp.VerbSetSecurityGroups: withBody((*Service).setSecurityGroups),
		hcp.VerbGrowVolume:        withBody((*Service).growVolume),
		hcp.VerbMigrateVolume:     withBody((*Service).migrateVolume),
		hcp.VerbBackup:            withBody((*Service).backUp),
		hcp.VerbDelete:            withBody((*Service).deleteVM),
	}
}

// withBody returns a verb whose body is a B. It needs one of the capabilities, if there are any.
func withBody[B any](submit func(*Service, context.Context, *Attempt, hcp.Known, B) (hcp.Answer, error), needs ...hcp.Capability) vmVerb {
	return func(s *Service, ctx context.Context, a *Attempt, k hcp.Known) (hcp.Answer, error) {
		var in B
		err := decode(a.Body, &in)
		if err == nil && len(needs) > 0 {
			_, err = s.RequireCapability(ctx, k, needs...)
		}
		if err != nil {
			return hcp.Answer{}, err
		}
		return submit(s, ctx, a, k, in)
	}
}

// plain returns a verb without a body.
func plain(verb hcp.Verb, needs ...hcp.Capability) vmVerb {
	return withBody(func(s *Service, ctx context.Context, a *Attempt, k hcp.Known, _ struct{}) (hcp.Answer, error) {
		return s.sendTo(ctx, a, k, hcp.Command{Verb: verb})
	}, needs...)
}

func (s *Service) sendTo(ctx context.Context, a *Attempt, k hcp.Known, cmd hcp.Command) (hcp.Answer, error) {
	cmd.Cluster, cmd.VM = k.VM.Cluster, k.VM.ID
	return s.Send(ctx, a, cmd)
}

// RequireCapability returns the capabilities of a VM's cluster, unless it has none of those that are needed. It refuses
// only on a picture that it has just taken.
func (s *Service) RequireCapability(ctx context.Context, k hcp.Known, oneOf ...hcp.Capability) (caps hcp.Capabilities, err error) {
	for _, fresh := range []bool{false, true} {
		pic, err := s.Catalog.Infra.Get(ctx, fresh)
		if err != nil {
			return nil, err
		}
		if info := pic.Clusters[k.VM.Cluster].Info; info != nil {
			caps = info.Capabilities
		}
		if slices.ContainsFunc(oneOf, caps.Has) {
			return caps, nil
		}
	}
	return nil, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the VM's cluster does not support %s", oneOf[0]).
		WithDetail("capability", string(oneOf[0])).WithHint(hcp.Offer(caps)[oneOf[0]].Reason)
}

// StopVM admits a stop.
func (s *Service) StopVM(ctx context.Context, a *Attempt, k hcp.Known, in v1.StopVM) (hcp.Answer, error) {
	stop := StopOptions(in)
	if stop.Mode != hcp.StopGraceful && stop.Mode != hcp.StopForce {
		return hcp.Answer{}, hcp.InvalidField("/mode", "not_allowed", "mode must be graceful or force")
	}
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbStop, Stop: stop})
}

// UpdateVM admits an update, on the condition of the attempt's IfGeneration.
func (s *Service) UpdateVM(ctx context.Context, a *Attempt, k hcp.Known, in v1.UpdateVM) (hcp.Answer, error) {
	up := hcp.UpdateVM{IfGeneration: a.IfGeneration, Labels: in.Labels, Description: in.Description,
		DeletionProtection: in.DeletionProtection, Reconcile: in.Reconcile, AutoRestart: in.AutoRestart}
	if in.Reconcile != nil && !slices.Contains(hcp.DriftPolicies(), in.Reconcile.OfPower()) {
		return hcp.Answer{}, hcp.InvalidField("/reconcile/power", "unknown_policy", "the drift policy must be report, revert or accept")
	}
	if in.ExpiresAt != nil {
		at, err := Expiry(*in.ExpiresAt, s.Clock.Now())
		if err != nil {
			return hcp.Answer{}, err
		}
		up.ExpiresAt = &at
	}
	if in.Name != nil {
		up.Name = new(norm.NFC.String(*in.Name))
		if err := hcp.CheckName(*up.Name); err != nil {
			return hcp.Answer{}, err
		}
	}
	if in.Labels != nil {
		if err := hcp.CheckLabels(*in.Labels); err != nil {
			return hcp.Answer{}, err
		}
	}
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbUpdate, Update: &up})
}

// ResizeVM admits a resize. If it can succeed only by growing the running VM, the command carries the VM's limits.
func (s *Service) ResizeVM(ctx context.Context, a *Attempt, k hcp.Known, in v1.ResizeVM) (hcp.Answer, error) {
	if in.Flavor == "" && in.DiskGiB == 0 {
		return hcp.Answer{}, hcp.InvalidField("/flavor", "required", "a resize requires flavor, disk_gib or both")
	}
	caps, err := s.RequireCapability(ctx, k, hcp.CapResize)
	if err != nil {
		return hcp.Answer{}, err
	}
	resize := hcp.ResizeVM{DiskGiB: in.DiskGiB, Live: caps.Has(hcp.CapResizeLive)}
	if in.Flavor != "" {
		if resize.Flavor, err = resizeFlavor(ctx, s.Catalog, k.VM.Project, in.Flavor); err != nil {
			return hcp.Answer{}, err
		}
	}
	to, now := resize.Flavor, k.VM.Flavor
	grows := to != nil && (to.VCPUs > now.VCPUs || to.MemoryMiB > now.MemoryMiB)
	if grows && !resize.Live && caps.Has(hcp.CapGrowLive) && k.VM.Lifecycle == hcp.LifecycleActive && k.View().Power == hcp.PowerRunning {
		limits, err := readVM[hcp.Sizes](ctx, s, a, hcp.VerbClusterReadLimits, k)
		if err != nil {
			return hcp.Answer{}, err
		}
		resize.Limits = &limits
	}
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbResize, Resize: &resize})
}

func resizeFlavor(ctx context.Context, c *catalog.Catalog, project hcp.ProjectID, ref string) (*hcp.FlavorPin, error) {
	flavor, err := c.Flavors.Resolve(ctx, project, ref, "flavor", "/flavor")
	switch {
	case err != nil:
		return nil, err
	case flavor.Retired:
		return nil, hcp.Errorf(hcp.CodeConflict, "flavor_retired", "the flavor is retired and cannot be used for a resize").
			WithHint("choose another flavor")
	case flavor.VCPUs <= 0 || flavor.MemoryMiB <= 0:
		return nil, hcp.InvalidField("/flavor", "flavor_too_small", "the flavor has no vCPU or memory")
	}
	return new(flavor.Pin()), nil
}

// SnapshotVM admits the create of a snapshot.
func (s *Service) SnapshotVM(ctx context.Context, a *Attempt, k hcp.Known, in v1.CreateSnapshot) (hcp.Answer, error) {
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return hcp.Answer{}, err
	}
	if _, err := s.RequireCapability(ctx, k, hcp.CapSnapshot); err != nil {
		return hcp.Answer{}, err
	}
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbSnapshot, Snapshot: &hcp.SnapshotVM{Name: name, Memory: in.Memory}})
}

// nicOptions has what the path of the route has.
type nicOptions struct {
	NIC string `json:"nic"`
}

func (s *Service) removeNIC(ctx context.Context, a *Attempt, k hcp.Known, in nicOptions) (hcp.Answer, error) {
	return s.RemoveNIC(ctx, a, k, in.NIC)
}

func (s *Service) setSecurityGroups(ctx context.Context, a *Attempt, k hcp.Known, in v1.SetSecurityGroups) (hcp.Answer, error) {
	return s.SetSecurityGroups(ctx, a, k, in.SecurityGroups)
}

func (s *Service) growVolume(ctx context.Context, a *Attempt, k hcp.Known, in hcp.VolumeWish) (hcp.Answer, error) {
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbGrowVolume, Volume: &in})
}

func (s *Service) migrateVolume(ctx context.Context, a *Attempt, k hcp.Known, in volumes.VMMigration) (hcp.Answer, error) {
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbMigrateVolume, Volume: &hcp.VolumeWish{ID: in.Volume}, Storage: &in.To})
}

func (s *Service) backUp(ctx context.Context, a *Attempt, k hcp.Known, in hcp.Backup) (hcp.Answer, error) {
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbBackup, Backup: &in})
}

// deleteOptions is the body of a request to delete a VM, as in v1.DeleteVMs.
type deleteOptions struct {
	Now           bool `json:"now"`
	DeleteVolumes bool `json:"delete_volumes"`
}

func (s *Service) deleteVM(ctx context.Context, a *Attempt, k hcp.Known, in deleteOptions) (hcp.Answer, error) {
	way := hcp.DeleteVM{DropVolumes: in.DeleteVolumes}
	switch {
	case k.VM.Parent != "": // Nothing may outlive its owner.
		way.DropVolumes = true
	case !in.Now:
		way.Retention = a.In.Retention()
	}
	return s.sendTo(ctx, a, k, hcp.Command{Verb: hcp.VerbDelete, Delete: &way})
}
