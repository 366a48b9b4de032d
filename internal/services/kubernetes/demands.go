package kubernetes

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// The decisions in this file are pure. The Slot of a request is the key of the demand that it serves.

// answer tells the cluster what it has.
func (has inventory) answer() k8s.Cloud {
	cloud := k8s.Cloud{LoadBalancers: map[string]string{}, Volumes: map[string]k8s.Volume{}, Faults: map[string]string{}}
	for _, b := range has.balancers {
		if b.ObservedGeneration > 0 && b.AcceptsReferences() {
			cloud.LoadBalancers[b.Description] = b.Status.IPAddress
		}
	}
	for _, v := range has.volumes {
		view, volume := v.View(), k8s.Volume{Claim: has.claimOf(v), SizeGiB: v.SizeGiB(), Node: has.nodeOf(v)}
		switch {
		case v.Resource.ObservedGeneration == 0:
			continue
		case view.State == hcp.VolumeAttached && !slices.Contains(has.detaching, v.ID):
			volume.Serial = view.Serial
		case view.State == hcp.VolumeMissing:
			cloud.Faults[string(v.ID)] = "the hypervisor no longer has the volume"
		}
		cloud.Volumes[string(v.ID)] = volume
	}
	return cloud
}

func (has inventory) claimOf(v volumes.Found) string {
	if uid, isOwn := strings.CutPrefix(v.Resource.Labels[claimLabel], has.cluster.ID+"/"); isOwn {
		return uid
	}
	return ""
}

func (has inventory) nodeOf(v volumes.Found) string {
	for name, n := range has.nodes {
		if v.VM != nil && n.id == string(v.VM.VM.ID) {
			return name
		}
	}
	return ""
}

// requests returns the next one toward each demand that is not met. Those without a verb wait for a running job.
func (has inventory) requests(wants k8s.Demands) (all []kind.Child) {
	services, claims := maps.Clone(wants.LoadBalancers), maps.Clone(wants.Claims)
	for _, b := range has.balancers {
		want, isWanted := services[b.Description]
		delete(services, b.Description)
		all = append(all, has.changeBalancer(b, want, isWanted)...)
	}
	for _, v := range has.volumes {
		delete(claims, has.claimOf(v))
		all = append(all, has.changeVolume(v, wants.Volumes[string(v.ID)])...)
	}
	for _, service := range firstKeys(services, k8s.MaxLoadBalancers) {
		all = append(all, has.createBalancer(service, services[service]))
	}
	for _, uid := range firstKeys(claims, k8s.MaxVolumes) {
		all = append(all, has.createVolume(uid, claims[uid]))
	}
	return all
}

func firstKeys[T any](m map[string]T, limit int) []string {
	return slices.Sorted(maps.Keys(m))[:min(len(m), limit)]
}

// createBalancer and createVolume derive the name, so that a repeated request is refused.
func (has inventory) createBalancer(service string, want k8s.LoadBalancer) kind.Child {
	c := has.cluster
	return kind.Child{Slot: service, Kind: networking.KindLoadBalancer, Verb: resource.Create, Body: kind.Body{
		"name":        fmt.Sprintf("%.50s-%.5x", strings.ReplaceAll(service, "/", "-"), sha256.Sum256([]byte(c.ID+service))),
		"description": service,
		"labels":      map[string]string{clusterLabel: c.ID},
		"subnet":      c.Spec.Subnet,
		"address":     want.Address,
		"listeners":   want.Listeners,
		"vms":         has.membersFor(want),
	}}
}

func (has inventory) createVolume(uid string, want k8s.Claim) kind.Child {
	c, near := has.cluster, has.nodes[want.Node].id
	if nodes := has.membersFor(k8s.LoadBalancer{}); near == "" && len(nodes) > 0 {
		near = nodes[0]
	}
	return kind.Child{Slot: uid, Kind: volumes.KindVolume, Verb: resource.Create, Body: kind.Body{
		"name":          "pvc-" + uid,
		"description":   servicevms.Printable(want.Name),
		"labels":        map[string]string{clusterLabel: c.ID, claimLabel: c.ID + "/" + uid},
		"size_gib":      want.SizeGiB,
		"storage_class": want.StorageClass,
		"zone":          c.Status.Private.Group.Zone,
		"near_vm":       near,
	}}
}

// membersFor returns the IDs of VMs. A draining node stays only while it has the last endpoint of a local Service.
func (has inventory) membersFor(want k8s.LoadBalancer) []string {
	in := func(stages ...stage) (ids []string) {
		for name, n := range has.nodes {
			if slices.Contains(stages, n.stage) && (!want.IsLocal || slices.Contains(want.Nodes, name)) {
				ids = append(ids, n.id)
			}
		}
		slices.Sort(ids)
		return ids
	}
	if ids := in(serving, retiring); len(ids) > 0 || !want.IsLocal {
		return ids
	}
	return in(draining)
}

func (has inventory) changeBalancer(b networking.LoadBalancer, want k8s.LoadBalancer, isWanted bool) []kind.Child {
	r := kind.Child{Slot: b.Description, Kind: b.Kind, Target: b.ID}
	switch members := has.membersFor(want); {
	case b.Activity != "":
	case !isWanted && len(b.Spec.VMs) > 0 && b.State == hcp.ResourceActive: // A floating IP may prevent the delete.
		r.Verb, r.Body = resource.Update, kind.Body{"vms": []string{}}
	case !isWanted, b.ObservedGeneration == 0, b.HasFailedDelete():
		r.Verb = resource.Delete
	case b.HasFailedUpdate(), !slices.Equal(b.Spec.Listeners, want.Listeners), !slices.Equal(b.Spec.VMs, members):
		r.Verb, r.Body = resource.Update, kind.Body{"listeners": want.Listeners, "vms": members}
	case want.Address != "" && want.Address != b.Status.IPAddress: // The refusal reaches the Service.
		r.Verb, r.Body = resource.Update, kind.Body{"address": want.Address}
	default:
		return nil
	}
	return []kind.Child{r}
}

func (has inventory) changeVolume(v volumes.Found, want k8s.VolumeUse) []kind.Child {
	r := kind.Child{Slot: string(v.ID), Kind: volumes.KindVolume, Target: string(v.ID)}
	isCreated := v.Resource.ObservedGeneration > 0
	if !isCreated {
		r.Slot = has.claimOf(v)
	}
	switch node := has.nodeOf(v); {
	case r.Slot == "":
		return nil
	case node != "" && node != want.Node:
		r.Verb = "detach"
	case !has.mayUse(v):
		return nil
	case !isCreated, want.IsReleased && want.Node == "":
		r.Verb = resource.Delete
	case has.nodes[want.Node].id != "" && (v.View().State != hcp.VolumeAttached || slices.Contains(has.detaching, v.ID)):
		r.Verb, r.Body = "attach", kind.Body{"vm": has.nodes[want.Node].id}
	case want.SizeGiB > v.SizeGiB():
		r.Verb, r.Body = resource.Update, kind.Body{"size_gib": want.SizeGiB}
	default:
		return nil
	}
	if v.Resource.Activity != "" || v.VM != nil && v.VM.VM.Activity != "" {
		r.Verb, r.Body = "", nil
	}
	return []kind.Child{r}
}
