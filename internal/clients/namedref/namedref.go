// Package namedref tells clients what the text in a field with v1.KindField.Names means now. The server stores such a
// text as it was given, so equal text does not imply the same resource. The package changes nothing. Start at Candidates.
package namedref

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Volume is the kind whose names are not unique: those of a VM's own volumes are unique only per VM.
const Volume = "volume"

// Candidate is a resource that a text can name.
type Candidate struct {
	ID, Name string
	IsLeft   bool // It is a volume of a VM that is deleted or in the recycle bin.
	// IsIndependent marks an independent volume, which the server prefers to the volumes that belong to VMs.
	IsIndependent bool
}

// Candidates are all resources of one kind that a project can name.
type Candidates []Candidate

// List reads the candidates of a kind.
func List(ctx context.Context, p *client.Project, kind string) (all Candidates, err error) {
	if kind != Volume {
		zones, err := p.ListZones(ctx)
		for _, z := range zones.Items {
			all = append(all, Candidate{ID: string(z.ID), Name: z.Name})
		}
		return all, err
	}
	for v, err := range p.AllVolumes(ctx, 1000) {
		if err != nil {
			return nil, err
		}
		isLeft := !v.Independent && slices.Contains([]hcp.State{hcp.StateDeleting, hcp.StateDeleted, hcp.StateBinned}, v.VMState)
		all = append(all, Candidate{ID: string(v.ID), Name: v.Name, IsLeft: isLeft, IsIndependent: v.Independent})
	}
	return all, nil
}

// Keys reads the candidates for the key of an encrypted volume.
func Keys(ctx context.Context, p *client.Project) (all Candidates, _ error) {
	for key, err := range client.ResourcesOf[struct{ ID, Name string }, any, any](p, "keys").All(ctx, client.ListResources{}) {
		if err != nil {
			return nil, err
		}
		all = append(all, Candidate{ID: key.ID, Name: key.Name})
	}
	return all, nil
}

func (all Candidates) named(name string) Candidates {
	name = norm.NFC.String(name)
	return slices.DeleteFunc(slices.Clone(all), func(c Candidate) bool { return c.Name != name })
}

// Resolve returns the ID that a name, ID or LRN means, or "" if it means no resource or several. A volume that a deleted
// VM has left yields its name to any other. Of several others, the name goes on meaning the one with the ID current,
// and otherwise means the independent volume.
func (all Candidates) Resolve(ref, current string) string {
	if lrn, err := hcp.ParseLRN(ref); err == nil {
		return lrn.ID
	}
	if ref == current || slices.ContainsFunc(all, func(c Candidate) bool { return c.ID == ref }) {
		return ref
	}
	found := all.named(ref)
	if slices.ContainsFunc(found, func(c Candidate) bool { return !c.IsLeft }) {
		found = slices.DeleteFunc(found, func(c Candidate) bool { return c.IsLeft })
	}
	switch {
	case slices.ContainsFunc(found, func(c Candidate) bool { return c.ID == current }):
		return current
	case len(found) == 1:
		return found[0].ID
	}
	if i := slices.IndexFunc(found, func(c Candidate) bool { return c.IsIndependent }); i >= 0 {
		return found[i].ID
	}
	return ""
}

// Differs reports whether ref no longer means the resource with the ID current, which was resolved from the text stored.
// As on the server, that text keeps its meaning until another resource has the name.
func (all Candidates) Differs(ref, stored, current string) bool {
	id := all.Resolve(ref, current)
	return id != current && (id != "" || ref != stored || len(all.named(ref)) > 0)
}

// Spell returns the name of a resource if that identifies it, and otherwise its ID.
func (all Candidates) Spell(id string) string {
	if i := slices.IndexFunc(all, func(c Candidate) bool { return c.ID == id }); i >= 0 && all.Resolve(all[i].Name, "") == id {
		return all[i].Name
	}
	return id
}

// Disambiguate returns the body of a request with IDs in place of the names that Resolve accepts and that the server
// would refuse as ambiguous. Whatever it cannot look up is left to the server.
func Disambiguate(ctx context.Context, p *client.Project, k v1.Kind, body map[string]any) map[string]any {
	body = maps.Clone(body)
	for _, f := range k.Fields {
		if ref, _ := body[f.Name].(string); f.Names == Volume && ref != "" {
			all, _ := List(ctx, p, f.Names)
			if id := all.Resolve(ref, ""); id != "" && len(all.named(ref)) > 1 {
				body[f.Name] = id
			}
		}
	}
	return body
}
