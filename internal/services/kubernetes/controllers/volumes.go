package controllers

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	finalizer = "hcp.lotuscloud/volume"
	// restoreAnnotation has the restore after which a volume's claim was last seen alive. If it has another
	// when the volume is released, the deletion comes from a backup, and the tenant may have rescued the volume since.
	// On a node, it has the restore after which the mounts were probed.
	restoreAnnotation = "hcp.lotuscloud/last-restore"
)

type persistentVolume struct {
	meta `json:"metadata"`
	Spec struct {
		CSI           struct{ Driver, VolumeHandle string }
		ClaimRef      meta
		Capacity      storage
		AccessModes   []string
		NodeAffinity  *struct{}
		ReclaimPolicy string `json:"persistentVolumeReclaimPolicy"`
	}
	Status struct{ Phase string }
}

// id is empty for the volumes of other drivers.
func (v persistentVolume) id() string {
	if v.Spec.CSI.Driver != k8s.Driver {
		return ""
	}
	return v.Spec.CSI.VolumeHandle
}

// planVolumes adds sizes and releases to the demands of planAttachments.
func (p *plan) planVolumes() {
	claimsByKey, endingNamespaces := byKey(p.claims), byKey(p.endingNamespaces)
	for _, v := range filter(p.volumes, func(v persistentVolume) bool { return v.id() != "" }) {
		_, exists := p.config.Cloud.Volumes[v.id()]
		use, c := p.report.Demands.Volumes[v.id()], claimsByKey[v.Spec.ClaimRef.key()]
		_, isNamespaceEnding := endingNamespaces[c.Namespace]
		isClaimed := c.UID != "" && c.UID == v.Spec.ClaimRef.UID
		isReleased := !isClaimed && v.Status.Phase == "Released" && v.Spec.ReclaimPolicy == "Delete"
		switch {
		case isReleased && exists:
			use.IsReleased = p.reclaim(v) && use.Node == ""
		case v.isDeleting() && v.Status.Phase != "Bound":
			p.removeFinalizer(persistentVolumes, v.meta)
		case isReleased:
			p.remove(volumeLane, persistentVolumes, v.meta)
		case !exists:
			p.warn(persistentVolumes, v.meta, "VolumeNotFound", unknownVolume(v.id()))
		case !isClaimed || c.isDeleting() || isNamespaceEnding:
		case v.Annotations[restoreAnnotation] != p.restore:
			p.confirmPolicy(v, v.Spec.ReclaimPolicy)
		case c.Status.Phase == "Bound":
			use.SizeGiB = max(use.SizeGiB, p.expand(v, c))
		}
		if exists {
			p.report.Demands.Volumes[v.id()] = use
		} else if isClaimed {
			p.report.UnknownVolume = clip(v.id(), maxNameLength)
		}
	}
}

func unknownVolume(id string) string {
	return fmt.Sprintf("volume %q does not exist or does not belong to this cluster", clip(id, maxNameLength))
}

// reclaim says whether a released volume may be deleted. If not, it changes the policy, so that the answer lasts.
func (p *plan) reclaim(v persistentVolume) bool {
	var doubt string
	switch {
	case v.Annotations[restoreAnnotation] != p.restore:
		doubt = "its claim was deleted before the cluster was restored"
	case slices.ContainsFunc(p.volumes, func(other persistentVolume) bool { return other.id() == v.id() && other.Name != v.Name }):
		doubt = "another PersistentVolume has the same volume handle"
	case slices.ContainsFunc(p.claims, func(c claim) bool { return c.Spec.VolumeName == v.Name && !c.isDeleting() }):
		doubt = "another claim names this PersistentVolume"
	default:
		p.warn(persistentVolumes, v.meta, "VolumeFailedDelete", p.config.Cloud.Faults[v.id()])
		return true
	}
	p.warn(persistentVolumes, v.meta, "VolumeRetained", "the reclaim policy is now Retain, because "+doubt)
	p.confirmPolicy(v, "Retain")
	return false
}

func (p *plan) confirmPolicy(v persistentVolume, policy string) {
	p.patch(volumeLane, persistentVolumes, v.meta, "", fields{
		"metadata": fields{"annotations": fields{restoreAnnotation: p.restore}},
		"spec":     fields{"persistentVolumeReclaimPolicy": policy},
	})
}

// expand returns the size to which HCP should grow a volume, if any. Afterwards it hands the claim over to the kubelet.
func (p *plan) expand(v persistentVolume, c claim) int {
	requested, sizeGiB := c.Spec.Resources.Requests.Storage, p.config.Cloud.Volumes[v.id()].SizeGiB
	switch phase := c.Status.AllocatedResourceStatuses.Storage; {
	case requested <= c.Status.Capacity.Storage:
	case requested.wholeGiB() > sizeGiB:
		p.warn(claims, c.meta, "VolumeResizeFailed", p.config.Cloud.Faults[v.id()])
		return requested.wholeGiB()
	case phase == "", phase == "NodeResizeInfeasible": // The kubelet has given up, as on a disk that had not grown yet.
		p.patch(volumeLane, claims, c.meta, "/status", fields{"status": fields{
			"allocatedResources":        storageOf(sizeGiB),
			"allocatedResourceStatuses": fields{"storage": "NodeResizePending"},
			"conditions":                []fields{{"type": "FileSystemResizePending", "status": "True", "lastTransitionTime": p.now}},
		}})
	case requested > v.Spec.Capacity.Storage:
		p.patch(volumeLane, persistentVolumes, v.meta, "", fields{"spec": fields{"capacity": storageOf(sizeGiB)}})
	}
	return 0
}

func (p *plan) removeFinalizer(k kind, m meta) {
	if others := filter(m.Finalizers, func(name string) bool { return name != finalizer }); len(others) < len(m.Finalizers) {
		p.patch(volumeLane, k, m, "", fields{"metadata": fields{"finalizers": others}})
	}
}
