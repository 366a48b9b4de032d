package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/lotuscloud/hcp/api/policy"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// RebuildVM checks the image against the VM and its cluster, and asks the VM's owner for the rebuild.
func (s *Service) RebuildVM(ctx context.Context, a *Attempt, k hcp.Known, in v1.RebuildVM) (answer hcp.Answer, err error) {
	vm := k.VM
	if err := cmp.Or(s.requireFormat(ctx, hcp.FormatVMCopies, "VMs cannot be rebuilt"), vm.CheckRebuild()); err != nil {
		return answer, err
	}
	found, err := s.Catalog.Image(ctx, a.In, cmp.Or(in.Image, string(vm.Image.ID)))
	if err == nil { // The cached record may predate the copy on this cluster.
		found, err = s.Catalog.Images.Fresh(ctx, string(found.Value.ID))
	}
	if err != nil {
		return answer, catalog.InField(err, "/image")
	}
	image, isNew := found.Value, found.Value.ID != vm.Image.ID
	if err := vm.CheckRebuildImage(image); err != nil {
		return answer, err
	}
	if vm.Image = image.Pin(vm.Cluster); isNew { // A rebuild must not yield a VM that a create could not.
		if err := s.enforce(ctx, a, vm.Org, policy.Input{Action: hcp.VerbCreate, VM: vm}); err != nil {
			return answer, err
		}
	}
	if err := s.checkImageOn(ctx, a, vm.Cluster, rebuildHost(k), image); err != nil {
		return answer, err
	}
	rebuild := hcp.RebuildVM{Image: vm.Image, HAManaged: k.Observed != nil && k.Observed.HAManaged}
	rebuild.RestoresHA = k.Observed != nil && s.canSetHA(ctx, vm.Cluster)
	return s.Send(ctx, a, hcp.Command{Verb: hcp.VerbRebuild, Cluster: vm.Cluster, VM: vm.ID, Rebuild: &rebuild})
}

// rebuildHost returns the host on which a rebuild creates the VM again.
func rebuildHost(k hcp.Known) string {
	if k.VM.Rebuilding != nil {
		return k.VM.Host
	}
	return k.CurrentHost()
}

// checkImageOn asks a hypervisor whether it has the image and can boot it. Its own words are for operators only.
func (s *Service) checkImageOn(ctx context.Context, a *Attempt, cluster hcp.ClusterID, host string, image hcp.Image) error {
	pic, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return err
	}
	info := pic.Clusters[cluster].Info
	for _, need := range catalog.NeedsOf(image) {
		if info != nil && !info.Capabilities.Has(need) {
			return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the image needs %s, which the VM's cluster does not support", need).
				WithHint("choose another image").WithDetail("capability", string(need))
		}
	}
	answer, err := s.Send(ctx, a, hcp.Command{Verb: hcp.VerbClusterArtefact, Cluster: cluster, Ref: image.Artefacts[cluster]})
	var template struct{ Firmware hcp.Firmware }
	if err == nil && len(answer.Body) > 0 {
		err = json.Unmarshal(answer.Body, &template)
	}
	switch {
	case hcp.IsCode(err, hcp.CodeInvalidRequest):
		return hcp.ImageNotOnCluster().WithCause(err)
	case hcp.IsCode(err, hcp.CodeUnavailable): // HCP itself failed.
		return err
	case err != nil:
		return hcp.Errorf(hcp.CodeUnavailable, "image_unchecked", "the hypervisor could not confirm that it has the image; nothing was changed").
			WithHint("try again later").WithCause(err)
	case template.Firmware != "" && template.Firmware != image.Firmware:
		return hcp.ImageNotOnCluster().WithCause(errors.New("the template boots with " + string(template.Firmware)))
	case info != nil && info.IsReachable(host) && !info.CanClone(image.Artefacts[cluster], host):
		return hcp.ImageNotOnCluster().WithCause(errors.New("host " + host + " cannot clone the image"))
	}
	return nil
}
