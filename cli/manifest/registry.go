package manifest

import (
	"slices"
	"sync"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// Registry is the registered kinds that manifests may have besides the built-in ones, each after those that it
// refers to. Nil means v1.Kinds(). Functions that take documents need no registry, because a document carries its kind.
type Registry []v1.Kind

// releaseKinds must not be modified. Decoding them takes longer than parsing a manifest.
var releaseKinds = sync.OnceValue(v1.Kinds)

func (r Registry) orDefault() Registry {
	if r == nil {
		return releaseKinds()
	}
	return r
}

// ofScope returns the operator-scope kinds, or the others.
func (r Registry) ofScope(isOps bool) Registry {
	return slices.DeleteFunc(slices.Clone(r), func(k v1.Kind) bool { return k.OpsScope != isOps })
}

// kinds returns the built-in and the registered kinds in creation order.
func (r Registry) kinds() []kind {
	r = r.orDefault()
	var beforeVMs, afterVMs []kind
	for _, k := range r {
		if one := (Resource{Kind: k, registry: r}).kind(); r.needsVMs(k) {
			afterVMs = append(afterVMs, one)
		} else {
			beforeVMs = append(beforeVMs, one)
		}
	}
	return append(slices.Insert(builtInKinds(), builtInRank("VM"), beforeVMs...), afterVMs...)
}

// needsVMs reports whether a kind can refer to VMs or volumes, directly or through an earlier kind.
func (r Registry) needsVMs(k v1.Kind) bool {
	return slices.ContainsFunc(k.Fields, func(f v1.KindField) bool {
		i := r.index(f.Ref)
		return f.Ref == vmKind().Name || f.Names == namedref.Volume || i >= 0 && i < r.index(k.Name) && r.needsVMs(r[i])
	})
}

// vmKind describes VMs as the targets of references.
func vmKind() v1.Kind { return v1.Kind{Name: "vm", Noun: "VM", Type: "VM"} }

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
	all := append(hcp.QuotaResources(), quotaVolumes)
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
