package controllers

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const mountProbe = "hcp.lotuscloud/unconfirmed"

type attachment struct {
	meta `json:"metadata"`
	Spec struct {
		Attacher, NodeName string
		Source             struct{ PersistentVolumeName string }
	}
	Status struct {
		Attached                 bool
		AttachmentMetadata       struct{ Serial string }
		AttachError, DetachError struct{ Message string }
	}
}

// mountName is how the status of a node names a volume.
func mountName(driver, handle string) string { return "kubernetes.io/csi/" + driver + "^" + handle }

// planAttachments chooses the one node of each volume, and tells the VolumeAttachments what HCP has done.
func (p *plan) planAttachments() {
	ours := filter(p.attachments, func(a attachment) bool { return a.Spec.Attacher == k8s.Driver })
	volumes, candidates := byKey(p.volumes), map[string][]string{}
	for _, a := range ours {
		if v := volumes[a.Spec.Source.PersistentVolumeName]; !a.isDeleting() && p.attachRefusal(a, v) == "" {
			candidates[v.id()] = append(candidates[v.id()], a.Spec.NodeName)
		}
	}
	p.report.Demands.Volumes, p.next.detaching = map[string]k8s.VolumeUse{}, map[string]string{}
	for id, volume := range p.config.Cloud.Volumes {
		if name := p.chooseNode(id, volume.Node, candidates[id]); name != "" {
			p.report.Demands.Volumes[id] = k8s.VolumeUse{Node: name}
		}
	}
	for _, a := range ours {
		switch v := volumes[a.Spec.Source.PersistentVolumeName]; {
		case a.isDeleting():
			p.reportDetach(a, v)
		case !slices.Contains(a.Finalizers, finalizer):
			finalizers := append(slices.Clone(a.Finalizers), finalizer)
			p.patch(volumeLane, attachments, a.meta, "", fields{"metadata": fields{"finalizers": finalizers}})
		default:
			p.reportAttach(a, v)
		}
	}
}

func (p *plan) attachRefusal(a attachment, v persistentVolume) string {
	_, exists := p.config.Cloud.Volumes[v.id()]
	_, isListed := p.listed[a.Spec.NodeName]
	switch {
	case !exists:
		return unknownVolume(v.id())
	case !isListed:
		return "the node is in no node pool"
	case isShared(v.Spec.AccessModes):
		return sharingRefusal
	}
	return ""
}

// chooseNode never takes back a detach. HCP may have begun it, and would pull the disk from under a new mount.
func (p *plan) chooseNode(id, holder string, candidates []string) string {
	switch {
	case holder == "" && len(candidates) > 0:
		return candidates[0]
	case holder == "":
		return ""
	case p.last.detaching[id] != holder && (slices.Contains(candidates, holder) || p.mayHaveMounted(holder, id)):
		return holder
	}
	p.next.detaching[id] = holder
	return ""
}

// mayHaveMounted is false only if the VM is gone, or if its kubelet has said so since the last restore.
func (p *plan) mayHaveMounted(name, id string) bool {
	_, isListed := p.listed[name]
	n := p.registered[name]
	mounts := n.Status.VolumesInUse
	return isListed && (!p.isProbed(n) || slices.Contains(mounts, mountProbe) || slices.Contains(mounts, mountName(k8s.Driver, id)))
}

func (p *plan) isProbed(n node) bool {
	restore, ok := n.Annotations[restoreAnnotation]
	return ok && restore == p.restore
}

// planMountProbes has the kubelets confirm their mounts, which a restored or newly registered Node may lack. A heartbeat
// proves nothing, because a kubelet sends only what differs from its cache. To remove a false entry, it sends the whole list.
func (p *plan) planMountProbes() {
	hasVolume := map[string]bool{}
	for _, volume := range p.config.Cloud.Volumes {
		hasVolume[volume.Node] = true
	}
	for _, n := range p.nodes {
		if hasVolume[n.Name] && !p.isProbed(n) {
			p.patch(volumeLane, nodes, n.meta, "/status", fields{
				"metadata": fields{"annotations": fields{restoreAnnotation: p.restore}},
				"status":   fields{"volumesInUse": append(slices.Clone(n.Status.VolumesInUse), mountProbe)},
			})
		}
	}
}

func (p *plan) reportAttach(a attachment, v persistentVolume) {
	volume, chosen := p.config.Cloud.Volumes[v.id()], p.report.Demands.Volumes[v.id()].Node
	serial, problem := "", p.attachRefusal(a, v)
	switch {
	case problem != "":
	case chosen != "" && chosen != a.Spec.NodeName:
		problem = "the volume is in use on node " + chosen
	case chosen != "" && chosen == volume.Node && volume.Serial != "":
		serial = volume.Serial
	default:
		problem = p.volumeFault(v)
	}
	if s := a.Status; s.Attached != (serial != "") || s.AttachmentMetadata.Serial != serial || s.AttachError.Message != problem {
		p.patch(volumeLane, attachments, a.meta, "/status", fields{"status": fields{
			"attached":           serial != "",
			"attachmentMetadata": fields{"serial": serial},
			"attachError":        p.volumeError(problem),
		}})
	}
}

// reportDetach also lets the attachment go if the volume stays, because a pod that has come back needs a new one.
func (p *plan) reportDetach(a attachment, v persistentVolume) {
	if p.next.detaching[v.id()] != a.Spec.NodeName {
		p.removeFinalizer(attachments, a.meta)
	} else if problem := p.volumeFault(v); problem != a.Status.DetachError.Message {
		p.patch(volumeLane, attachments, a.meta, "/status", fields{"status": fields{"detachError": p.volumeError(problem)}})
	}
}

func (p *plan) volumeFault(v persistentVolume) string {
	return clip(p.config.Cloud.Faults[v.id()], protocol.MaxTextBytes)
}

// volumeError is what the controller manager turns into an event on the pod.
func (p *plan) volumeError(message string) fields {
	if message == "" {
		return nil
	}
	return fields{"message": message, "time": p.now}
}
