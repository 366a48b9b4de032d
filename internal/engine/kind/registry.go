package kind

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Registry is the registered kinds, each after those that it refers to.
type Registry []Kind

// Named finds a kind by name.
func (r Registry) Named(name string) (Kind, bool) {
	return r.find(func(k Kind) bool { return k.Name == name })
}

// OfID finds the kind of a resource by its ID.
func (r Registry) OfID(id string) (Kind, bool) {
	return r.find(func(k Kind) bool { return hcp.IsID(k.IDKind(), id) })
}

func (r Registry) find(matches func(Kind) bool) (Kind, bool) {
	if i := slices.IndexFunc(r, matches); i >= 0 {
		return r[i], true
	}
	return Kind{}, false
}

// OfProjects returns the kinds whose resources belong to projects.
func (r Registry) OfProjects() Registry {
	return slices.DeleteFunc(slices.Clone(r), func(k Kind) bool { return !k.HasProject() })
}

// Generic returns the Derived kinds whose resources belong to projects.
func (r Registry) Generic() Registry { return r.Derived().OfProjects() }

// Derived returns the kinds whose routes, actions and commands derive from their definitions.
func (r Registry) Derived() Registry {
	return slices.DeleteFunc(slices.Clone(r), func(k Kind) bool { return k.Ops || k.Custom })
}

// Descriptors describes the Derived kinds.
func (r Registry) Descriptors() []v1.Kind {
	r = r.Derived()
	all := make([]v1.Kind, len(r))
	for i, k := range r {
		all[i] = k.Kind
	}
	return all
}

// Formats returns the formats of the release and of these kinds.
func (r Registry) Formats() []hcp.Format {
	formats := hcp.Formats()
	for _, k := range r {
		formats = append(formats, k.Format())
	}
	slices.Sort(formats)
	return formats
}
