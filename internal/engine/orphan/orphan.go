// Package orphan is the one place for what the store does not know. Services list the objects of their providers; this
// package compares them with the store and with the records that a restore has lost, and plans their adoption.
package orphan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/persistence"
)

// Object is something at a provider that has this installation's mark, and no record in the store.
type Object struct {
	// ID is the one that its resource had. Only its digits identify it, because a provider may store one kind as another.
	ID string `json:"id"`
	// Kind is empty if a later release has created the object. Name and Project are empty unless the provider has them.
	Kind    string        `json:"kind,omitempty"`
	Name    string        `json:"name,omitempty"`
	Project hcp.ProjectID `json:"project,omitempty"`

	// Provider is the name of the provider or of the cluster.
	Provider string          `json:"provider,omitempty"`
	Cluster  hcp.ClusterID   `json:"cluster,omitempty"`
	Ref      hcp.ProviderRef `json:"ref,omitzero"`
	Power    hcp.Power       `json:"power,omitempty"`
	// Remedy says what to do with an object that its service cannot adopt without its lost record.
	Remedy string `json:"-"`
}

// Scan is what a service has found.
type Scan struct {
	Objects []Object
	// Uncompared names the providers whose objects may be missing from the list.
	Uncompared []string
}

// Orphan is an object, a lost record, or both.
type Orphan struct {
	ID, Kind, Name string
	Project        hcp.ProjectID
	Owner, Parent  string
	CreatedAt      time.Time

	Found *Object
	Lost  *recovery.Lost
}

// Compare matches the objects with the lost records, and sorts the result by ID. Of several objects with one ID, such
// as a VM and its ports, the first counts. The data volumes in the record of a VM are part of that VM.
func Compare(lost []recovery.Lost, found []Object) []Orphan {
	byDigits, isOfVM := map[string]*Orphan{}, map[string]bool{}
	for i, l := range lost {
		if l.Record != nil && l.Record.Kind == persistence.RecordProject && hcp.ProjectID(l.ID).IsSystem() {
			continue // HCP creates it when a part needs it.
		}
		byDigits[digitsOf(l.ID)] = ofLost(&lost[i])
		if l.VM != nil {
			for _, v := range l.VM.Volumes {
				isOfVM[digitsOf(string(v.ID))] = !v.IsBorrowed()
			}
		}
	}
	for i, object := range found {
		key := digitsOf(object.ID)
		switch o := byDigits[key]; {
		case o == nil && !isOfVM[key]:
			byDigits[key] = &Orphan{ID: object.ID, Kind: object.Kind, Name: object.Name, Project: object.Project, Found: &found[i]}
		case o != nil && o.Found == nil:
			o.Found = &found[i]
		}
	}
	all := make([]Orphan, 0, len(byDigits))
	for _, o := range byDigits {
		all = append(all, *o)
	}
	slices.SortFunc(all, func(a, b Orphan) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func digitsOf(id string) string { return id[strings.LastIndexByte(id, '_')+1:] }

func ofLost(l *recovery.Lost) *Orphan {
	o := &Orphan{ID: l.ID, Lost: l}
	switch {
	case l.VM != nil:
		vm := l.VM
		o.Kind, o.Name, o.Project, o.Owner, o.Parent, o.CreatedAt = kind.VM, vm.Name, vm.Project, vm.Owner, vm.Parent, vm.CreatedAt
	case l.Resource != nil:
		r := l.Resource
		o.Kind, o.Name, o.Project, o.Owner, o.Parent, o.CreatedAt = r.Kind, r.Name, r.Project, r.Owner, r.Parent, r.CreatedAt
	case l.Record != nil:
		var body struct {
			CreatedAt time.Time `json:"created_at"`
		}
		_ = json.Unmarshal(l.Record.Body, &body) // The time is only shown.
		o.Kind, o.Name, o.CreatedAt = string(l.Record.Kind), l.Record.Name, body.CreatedAt
		if l.Record.Kind == persistence.RecordProject {
			o.Project = hcp.ProjectID(l.ID)
		}
	}
	return o
}

// Needs returns what must be in the store before the lost record can return to it.
func (o Orphan) Needs() (needs []persistence.Reference) {
	switch l := o.Lost; {
	case l == nil:
		return nil
	case l.Record != nil:
		needs, _ = persistence.ReferencesOf(*l.Record) // The commit of a record that cannot be decoded fails.
		return needs
	case l.VM != nil:
		// A VM runs without its image, its placement group and the backup that it was restored from.
		needs = slices.DeleteFunc(persistence.ReferencesOfVM(*l.VM), func(r persistence.Reference) bool {
			return slices.Contains([]persistence.RecordKind{persistence.RecordProject, persistence.RecordImage, persistence.RecordPlacementGroup},
				r.Kind) || r.ID == l.VM.FromBackup
		})
		for _, key := range l.VM.Keys() {
			needs = append(needs, persistence.Reference{Kind: persistence.RecordResource, ID: key})
		}
	default:
		for _, e := range l.Resource.Edges {
			if e.Type != hcp.EdgeBacksUp && !e.Temporary {
				needs = append(needs, persistence.NeedsOf(e.Target)...)
			}
		}
	}
	if o.Project != "" {
		needs = append(needs, persistence.Reference{Kind: persistence.RecordProject, ID: string(o.Project.Tenant())})
	}
	return needs
}
