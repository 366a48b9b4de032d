package kind

import (
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Activate records that the resource's spec has taken effect.
func (k Kind) Activate(r *resource.Resource) {
	r.State, r.ObservedGeneration = hcp.ResourceActive, r.Generation
	if len(k.Meters) > 0 {
		r.Meters = k.measure(*r)
	}
	r.Edges = slices.DeleteFunc(slices.Clone(r.Edges), func(e resource.Edge) bool { return e.Temporary })
}

func (d Definition[S, T]) measure(r resource.Resource) map[hcp.Meter]int64 {
	var spec S
	_ = json.Unmarshal(r.Spec, &spec) // admit encoded it from an S.
	amounts := map[hcp.Meter]int64{}
	for meter, amount := range d.Meters {
		n := r.Usage[hcp.Resource(meter)]
		if amount != nil {
			n = amount(spec)
		}
		if n > 0 {
			amounts[meter] = n
		}
	}
	return amounts
}

func metered(r resource.Resource) journal.Metered {
	if r.State == hcp.ResourceDeleted {
		return journal.Metered{Name: r.Name, Labels: r.Labels}
	}
	return journal.Metered{Metered: hcp.Metered{Amounts: r.Meters}, Name: r.Name, Labels: r.Labels}
}
