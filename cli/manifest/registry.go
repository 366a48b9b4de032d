package manifest

import (
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Registry is the registered kinds that manifests may have besides the built-in ones, each after those that it
// refers to. Nil means v1.Kinds(). Functions that take documents need no registry, because a document carries its kind.
type Registry []v1.Kind

func (r Registry) orDefault() Registry {
	if r == nil {
		return v1.Kinds()
	}
	return r
}

// kinds returns the built-in and the registered kinds in creation order.
func (r Registry) kinds() []kind {
	r = r.orDefault()
	registered := make([]kind, len(r))
	for i, k := range r {
		registered[i] = Resource{Kind: k, registry: r}.kind()
	}
	return slices.Insert(builtInKinds(), builtInRank("VM"), registered...)
}

// Kinds names every kind in creation order.
func (r Registry) Kinds() (names []string) {
	for _, k := range r.kinds() {
		names = append(names, k.name)
	}
	return names
}

// index returns the position of the kind with this v1.Kind.Name, or -1.
func (r Registry) index(name string) int {
	return slices.IndexFunc(r, func(k v1.Kind) bool { return k.Name == name })
}

func (r Registry) quotaResources() []hcp.Resource {
	all := hcp.QuotaResources()
	for _, k := range r.orDefault() {
		all = append(all, k.Quota...)
	}
	return all
}

// Kinds is Registry.Kinds for the kinds of this release.
func Kinds() []string { return Registry(nil).Kinds() }

// Parse is Registry.Parse for the kinds of this release.
func Parse(file string, text []byte) (docs []Document, problems []Problem) {
	return Registry(nil).Parse(file, text)
}

// FileSchema is Registry.FileSchema for the kinds of this release.
func FileSchema() *Schema { return Registry(nil).FileSchema() }

// SchemaOf is Registry.SchemaOf for the kinds of this release.
func SchemaOf(name string) (s *Schema, ok bool) { return Registry(nil).SchemaOf(name) }

// SchemaAt is Registry.SchemaAt for the kinds of this release.
func SchemaAt(kindName, path string) (s *Schema, ok bool) {
	return Registry(nil).SchemaAt(kindName, path)
}

// InProject is Document.InProject for the kinds of this release.
func InProject(name string) bool {
	k, known := kindNamed(Registry(nil).kinds(), name)
	return known && !k.ofOps
}
