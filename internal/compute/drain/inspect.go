package drain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// inspection is what a host has besides the VMs of a survey.
type inspection struct {
	// ignored never migrate. Those that hold a tenant's data on the host's own storage are stuck.
	ignored []v1.DrainVM
	// unseen are VMs that no inventory scan has found on the host yet, for example because the hypervisor just moved them.
	unseen []hcp.VM
	// isUnreachable means that the host did not list its VMs.
	isUnreachable bool
}

// inspect asks the hypervisor what is on the host. After an error, the result is incomplete.
func (e Env) inspect(ctx context.Context, v survey) (in inspection, err error) {
	deleted, err := e.listVMs(ctx, persistence.VMFilter{Cluster: v.Cluster, Lifecycle: hcp.LifecycleDeleted, Where: onHost(v.Host)})
	ignore := func(vm hcp.VM, reason, message string) {
		err = cmp.Or(err, e.nameProjects(ctx, v, []hcp.VM{vm}))
		in.ignored = append(in.ignored, because(v.entry(vm), v1.DrainIgnored, reason, message))
	}
	for _, k := range deleted {
		var names, local []string
		for _, volume := range k.VM.Volumes {
			names = append(names, volume.Name)
			if v.isLocal(volume.Storage) {
				local = append(local, volume.Name)
			}
		}
		if len(local) > 0 {
			err = cmp.Or(err, e.nameProjects(ctx, v, []hcp.VM{k.VM}))
			in.ignored = append(in.ignored, because(v.entry(k.VM), v1.DrainStuck, reasonLocalVolume,
				"it was deleted, and these volumes are on the host's local storage: "+strings.Join(local, ", ")+
					"; delete them, or give them to a VM on this host with hcpctl volume attach --move"))
		} else if len(names) > 0 {
			ignore(k.VM, reasonVolumes, "it was deleted, and these volumes may be on the host's local storage: "+strings.Join(names, ", "))
		}
	}
	for _, vm := range v.missing {
		ignore(vm, reasonMissing, "it no longer exists on the hypervisor")
	}
	if err != nil {
		return in, err
	}
	images, err := e.imagesOnlyOn(ctx, v)
	if err != nil {
		return in, err
	}
	volumes, err := e.localVolumes(ctx, v)
	if err != nil {
		return in, err
	}
	in.ignored = slices.Concat(in.ignored, volumes, images)
	answer, err := e.askCluster(ctx, v.Spec, hcp.VerbClusterOrphans)
	var found hcp.HostInventory
	if err == nil {
		err = json.Unmarshal(answer.Body, &found)
	}
	in.isUnreachable = slices.Contains(found.Unreached, v.Host)
	for _, id := range slices.DeleteFunc(slices.Concat(found.Counterparts, found.VMs), v.has) {
		k, readErr := e.Store.GetVM(ctx, "", string(id))
		switch {
		case readErr != nil:
			return in, readErr
		case slices.Contains(found.Counterparts, id):
			ignore(k.VM, reasonRetired, "it is on another cluster, and its retired copy stays until the move is confirmed or cleaned up")
		default:
			in.unseen = append(in.unseen, k.VM)
		}
	}
	for _, o := range found.Items {
		in.ignored = append(in.ignored, because(v1.DrainVM{Name: o.Name}, v1.DrainIgnored, reasonUnmanaged,
			fmt.Sprintf("HCP does not manage it (provider ID %s, %s)", o.Ref.ID, o.Power)))
	}
	return in, cmp.Or(err, e.nameProjects(ctx, v, in.unseen))
}

// imagesOnlyOn lists the images from which the cluster cannot create VMs while the host is off.
func (e Env) imagesOnlyOn(ctx context.Context, v survey) (list []v1.DrainVM, _ error) {
	if v.info == nil {
		return nil, nil
	}
	records, err := e.Store.ListRecords(ctx, persistence.RecordImage, "")
	if err != nil {
		return nil, err
	}
	isOtherSource := func(host string) bool { return host != v.Host && v.info.IsReachable(host) }
	for _, record := range records {
		var image hcp.Image
		if err := json.Unmarshal(record.Body, &image); err != nil {
			return nil, err
		}
		artefact := image.Artefacts[v.Cluster]
		sources := v.info.ImageSources(artefact)
		if image.State.IsUsable() && slices.Contains(sources, v.Host) && !slices.ContainsFunc(sources, isOtherSource) {
			list = append(list, because(v1.DrainVM{Name: image.VersionedName()}, v1.DrainIgnored, reasonImage, fmt.Sprintf(
				"no VM can be created from this image while the host is off; move or copy its template %s to another host", artefact)))
		}
	}
	return list, nil
}

func (e Env) askCluster(ctx context.Context, spec Spec, verb hcp.Verb) (hcp.Answer, error) {
	return e.Submitter.Submit(ctx, resource.Request{Call: e.Call, Command: &hcp.Command{Verb: verb, Cluster: spec.Cluster, Ref: spec.Host}})
}
