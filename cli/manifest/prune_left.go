package manifest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func hasLabels(have, want map[string]string) bool {
	for key, value := range want {
		if got, isSet := have[key]; !isSet || got != value {
			return false
		}
	}
	return true
}

// PruneAttachments plans the detach of each independent volume that has all the labels and no VolumeAttachment document.
// It covers only projects that have a document of such a volume or attachment. Prune never deletes the volume, because
// a renamed or lost document would then erase its data. w must have been read for docs.
func (w *World) PruneAttachments(labels map[string]string, docs []Document) (changes []Change) {
	declared := w.mentioned(docs)
	for _, project := range slices.Sorted(maps.Keys(w.projects)) {
		for _, v := range w.projects[project].volumes.all {
			c := changeOf(documentOf(kindVolumeAttachment, string(v.ID), v.Name, project, &VolumeAttachment{VM: v.VMName}))
			isAttached := v.State == hcp.VolumeAttached && v.VMState != hcp.StateBinned
			if len(labels) == 0 || !hasLabels(labelsOf(v), labels) || !isAttached || declared[c.Document.key()] {
				continue
			}
			c.removeAttachment(v)
			c.field(Field{Name: "vm", Old: v.VMName, New: "none", Risk: Destructive, Note: detachNote(v)})
			changes = append(changes, c)
		}
	}
	return changes
}

// LeftByPrune describes the resources that have all the labels and are in no document, and that prune does not delete.
// It leaves out the kinds that the caller cannot read. w must have been read for docs.
func (w *World) LeftByPrune(ctx context.Context, r Registry, labels map[string]string, docs []Document) (notes []string, _ error) {
	kept := w.mentioned(docs)
	for _, project := range slices.Sorted(maps.Keys(w.projects)) {
		p := w.projects[project]
		if p.err != nil || project == "" {
			continue
		}
		note := func(kind, id, name, why string) {
			if !kept[id] && !kept[thing(kind, project, name)] {
				notes = append(notes, fmt.Sprintf("%s %s in %s matches the selector and is in no manifest, but is kept, because %s",
					kind, name, project, why))
			}
		}
		for _, k := range r.orDefault().ofScope(false) {
			if slices.ContainsFunc(docs, func(d Document) bool { return d.Meta.Project == project && d.Kind == k.Type && d.widensPrune() }) {
				continue
			}
			left, err := listPrunable(ctx, p.resources.project, k, labels)
			if passing(ctx, err) && !isUnsupported(err) {
				return nil, err
			}
			for _, one := range left {
				note(k.Type, one.ID, one.Name, "no manifest has that kind; to delete it, run hcpctl "+k.Name+" delete "+one.ID)
			}
		}
		volumes, err := listIndependentVolumes(ctx, p.resources.project)
		if passing(ctx, err) {
			return nil, err
		}
		for _, v := range volumes {
			if hasLabels(labelsOf(v), labels) {
				note(kindIndependentVolume, string(v.ID), v.Name, "prune never deletes a volume; to delete it, run hcpctl volume delete "+string(v.ID))
			}
		}
	}
	return notes, nil
}

// widensPrune reports whether the document of a registered kind makes prune cover that kind. An export says which
// backups existed, and not that later ones are unwanted.
func (d Document) widensPrune() bool {
	spec, isRegistered := d.Spec.(*Resource)
	return isRegistered && d.InProject() && d.Meta.ID == "" && !isReserved(spec.Kind, d.Meta.Labels)
}

// listPrunable returns the resources with all the labels, except those that HCP deletes by itself.
func listPrunable(ctx context.Context, p *client.Project, k v1.Kind, labels map[string]string) (all []v1.Resource, _ error) {
	for r, err := range p.Resources(k).All(ctx, client.ListResources{Labels: labels, PageSize: 1000}) {
		if err != nil {
			return nil, err
		}
		if r.Parent == "" && r.State != hcp.ResourceDeleting && !isReserved(k, r.Labels) {
			all = append(all, r)
		}
	}
	return all, nil
}
