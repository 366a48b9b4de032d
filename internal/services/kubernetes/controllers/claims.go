package controllers

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// The parameters of a StorageClass.
const classParameter, fsTypeParameter = "storageClass", "csi.storage.k8s.io/fstype"

const maxNameLength = 63

type storageClass struct {
	meta                       `json:"metadata"`
	Provisioner, ReclaimPolicy string
	Parameters                 map[string]string
	MountOptions               []string
}

type claim struct {
	meta `json:"metadata"`
	Spec struct {
		StorageClassName, VolumeName, VolumeMode, VolumeAttributesClassName string

		AccessModes                         []string
		Resources                           struct{ Requests storage }
		Selector, DataSource, DataSourceRef *struct{}
	}
	Status struct {
		Phase                     string
		Capacity                  storage
		AllocatedResourceStatuses struct{ Storage string }
	}
}

type storage struct{ Storage quantity }

func storageOf(sizeGiB int) fields { return fields{"storage": fmt.Sprintf("%dGi", sizeGiB)} }

// needsVolume relies on the controller manager, which names the provisioner once a claim is due and no volume matches it.
func (c claim) needsVolume() bool {
	return c.Annotations["volume.kubernetes.io/storage-provisioner"] == k8s.Driver && c.Spec.VolumeName == "" && !c.isDeleting()
}

// planClaims demands a volume for each waiting claim, and makes a PersistentVolume of it.
func (p *plan) planClaims() {
	p.report.Demands.Claims = map[string]k8s.Claim{}
	created := map[string]string{}
	for _, id := range sortedKeys(p.config.Cloud.Volumes) {
		created[p.config.Cloud.Volumes[id].Claim] = id
	}
	classes, remaining := byKey(p.classes), k8s.MaxVolumes-len(p.config.Cloud.Volumes)
	for _, c := range filter(p.claims, claim.needsVolume) {
		class := classes[cmp.Or(c.Annotations["volume.beta.kubernetes.io/storage-class"], c.Spec.StorageClassName)]
		problem := claimRefusal(c, class)
		switch id := created[c.UID]; {
		case problem != "":
		case id != "":
			if !slices.ContainsFunc(p.volumes, func(v persistentVolume) bool { return v.id() == id }) {
				problem = p.createVolume(c, class, id)
			}
		case remaining <= 0:
			problem = fmt.Sprintf("the cluster has reached its limit of %d volumes", k8s.MaxVolumes)
		default:
			remaining--
			p.demandVolume(c, class)
			problem = p.config.Cloud.Faults[c.UID]
		}
		p.warn(claims, c.meta, "ProvisioningFailed", problem)
	}
}

func claimRefusal(c claim, class storageClass) string {
	switch {
	case class.Provisioner != k8s.Driver:
		return "the StorageClass does not exist or has another provisioner"
	case isShared(c.Spec.AccessModes):
		return sharingRefusal
	case c.Spec.DataSource != nil || c.Spec.DataSourceRef != nil:
		return "data sources are not supported"
	case c.Spec.Selector != nil || c.Spec.VolumeAttributesClassName != "":
		return "selector and volumeAttributesClassName are not supported"
	case len(class.Parameters[classParameter]) > maxNameLength:
		return fmt.Sprintf("the parameter %s has more than %d characters", classParameter, maxNameLength)
	case !slices.Contains([]string{"", "ext4", "xfs"}, class.Parameters[fsTypeParameter]):
		return "the parameter " + fsTypeParameter + " must be ext4 or xfs"
	}
	for _, name := range sortedKeys(class.Parameters) {
		if name != classParameter && name != fsTypeParameter {
			return fmt.Sprintf("the StorageClass has the unknown parameter %q; use %s or %s", name, classParameter, fsTypeParameter)
		}
	}
	return ""
}

const sharingRefusal = "a volume attaches to one node at a time; use the access mode ReadWriteOnce or ReadWriteOncePod"

func isShared(accessModes []string) bool {
	return slices.Contains(accessModes, "ReadWriteMany") || slices.Contains(accessModes, "ReadOnlyMany")
}

func (p *plan) demandVolume(c claim, class storageClass) {
	demand := k8s.Claim{
		Name:         c.key(),
		SizeGiB:      c.Spec.Resources.Requests.Storage.wholeGiB(),
		StorageClass: class.Parameters[classParameter],
	}
	selected := c.Annotations["volume.kubernetes.io/selected-node"]
	if _, isListed := p.listed[selected]; isListed {
		demand.Node = selected
	}
	p.report.Demands.Claims[c.UID] = demand
}

func (p *plan) createVolume(c claim, class storageClass, id string) string {
	source := fields{"driver": k8s.Driver, "volumeHandle": id}
	if c.Spec.VolumeMode != "Block" {
		source["fsType"] = cmp.Or(class.Parameters[fsTypeParameter], "ext4")
	}
	return p.add(writeID{volumeLane, "create a PersistentVolume for " + c.key(), id}, http.MethodPost, persistentVolumes.all(), fields{
		"metadata": fields{
			"name":        "pvc-" + c.UID,
			"annotations": fields{"pv.kubernetes.io/provisioned-by": k8s.Driver, restoreAnnotation: p.restore},
			"finalizers":  []string{finalizer},
		},
		"spec": fields{
			"csi":                           source,
			"capacity":                      storageOf(p.config.Cloud.Volumes[id].SizeGiB),
			"claimRef":                      claims.reference(c.meta),
			"accessModes":                   c.Spec.AccessModes,
			"volumeMode":                    c.Spec.VolumeMode,
			"storageClassName":              class.Name,
			"mountOptions":                  class.MountOptions,
			"persistentVolumeReclaimPolicy": class.ReclaimPolicy,
		},
	})
}
