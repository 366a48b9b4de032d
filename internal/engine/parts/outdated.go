package parts

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// FirstOutdated returns a slot in which a resource does not have what it declares, or "". It is pure.
func FirstOutdated(kinds kind.Registry, r resource.Resource, declared []kind.Part) kind.Slot {
	ids := map[kind.Slot]string{}
	for _, p := range declared {
		has := find(r.Parts, p.Slot)
		if has == nil || !resolve(p, r.ID, ids).isApplied(kinds, *has) {
			return p.Slot
		}
		ids[p.Slot] = has.ID
	}
	for _, has := range r.Parts {
		if ids[kind.Slot(has.Slot)] == "" {
			return kind.Slot(has.Slot)
		}
	}
	return ""
}

func (w want) isApplied(kinds kind.Registry, has resource.Part) bool {
	return has.IsCreated && !w.replaces(has) && len(changedKeys(has.Fields, w.digests(kinds))) == 0 &&
		!slices.ContainsFunc(w.Settings, func(s kind.Setting) bool { return has.Settings[s.Name] != w.digest(s.Requests) })
}
