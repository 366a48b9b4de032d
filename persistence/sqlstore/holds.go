package sqlstore

import (
	"context"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A hold is stored as one row per resource or, with compact rows, as a single row for a bundle of resources such as
// "vms=1 vcpus=2". The amount of that row is 1, so the sum of the amounts counts the bundles.

const insertHold = `insert into quota_holds (vm, resource, amount, org, project, holder) values ($1, $2, $3, $4, $5, $6)`

func (h hold) bundle() string {
	var parts []string
	for _, r := range quotaOrder(h.amounts) {
		if n := h.amounts[r]; n != 0 {
			parts = append(parts, string(r)+"="+strconv.FormatInt(n, 10))
		}
	}
	return strings.Join(parts, " ")
}

// addRow adds what a row of either kind stands for.
func (h *hold) addRow(resource string, amount int64) error {
	if h.amounts == nil {
		h.amounts = map[hcp.Resource]int64{}
	}
	if h.isBundled = strings.Contains(resource, "="); !h.isBundled {
		h.amounts[hcp.Resource(resource)] += amount
		return nil
	}
	for part := range strings.FieldsSeq(resource) {
		name, size, _ := strings.Cut(part, "=")
		n, err := strconv.ParseInt(size, 10, 64)
		if err != nil {
			return damaged("quota hold", err)
		}
		h.amounts[hcp.Resource(name)] += n * amount
	}
	return nil
}

func loadHold(ctx context.Context, q Querier, vm hcp.VMID) (h hold, err error) {
	rows, err := q.Query(ctx, holdOfVM, vm)
	_, err = collect(rows, err, func(rows Rows) (struct{}, error) {
		var resource string
		var n int64
		if err := rows.Scan(&resource, &n, &h.subjects[0], &h.subjects[1], &h.subjects[2]); err != nil {
			return struct{}{}, err
		}
		return struct{}{}, h.addRow(resource, n)
	})
	return h, err
}

// writeHold replaces the rows of a hold that has changed.
func (g *Group) writeHold(ctx context.Context, e encoding, vm hcp.VMID, old, h hold) error {
	rows := h.amounts
	switch {
	case h.equal(old):
		return nil
	case old.isBundled && old.subjects == h.subjects:
		return g.put(ctx, errLostRow, `update quota_holds set resource = $1 where vm = $2`, h.bundle(), vm)
	case e == compactRows && len(rows) > 0:
		rows = map[hcp.Resource]int64{hcp.Resource(h.bundle()): 1}
	}
	if len(old.amounts) > 0 {
		if err := g.put(ctx, nil, `delete from quota_holds where vm = $1`, vm); err != nil {
			return err
		}
	}
	for resource, n := range rows {
		if err := g.insert(ctx, "", nil, insertHold, vm, resource, n, h.subjects[0], h.subjects[1], h.subjects[2]); err != nil {
			return err
		}
	}
	return nil
}
