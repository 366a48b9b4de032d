package sqlstore

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.Changes = Reads{}

// ScanEventSubjects implements persistence.Changes.
func (r Reads) ScanEventSubjects(ctx context.Context, after int64, limit int, visit func(pos int64, id string)) error {
	query := `select vm, pos from events where pos > $1 order by pos limit ` + strconv.Itoa(limit)
	return r.scanPairs(ctx, func(id string, pos int64) { visit(pos, id) }, query, after)
}

// ScanRowVersions implements persistence.Changes.
func (r Reads) ScanRowVersions(ctx context.Context, visit func(id string, version int64)) error {
	return r.scanPairs(ctx, visit, `select id, seq from vms where gone = 0 union all select id, seq from resources`)
}

// ScanRecordVersions implements persistence.Changes.
func (r Reads) ScanRecordVersions(ctx context.Context, kind persistence.RecordKind, visit func(id string, version int64)) error {
	return r.scanPairs(ctx, visit, `select id, version from records where kind = $1`, kind)
}

func (r Reads) scanPairs(ctx context.Context, visit func(string, int64), query string, args ...any) error {
	rows, err := r.DB.Query(ctx, query, args...)
	_, err = collect(rows, err, func(rows Rows) (none struct{}, _ error) {
		var text string
		var number int64
		err := rows.Scan(&text, &number)
		if err == nil {
			visit(text, number)
		}
		return none, err
	})
	return err
}

// VersionedVMs implements persistence.Changes.
func (r Reads) VersionedVMs(ctx context.Context, ids []hcp.VMID) (all []persistence.VersionedVM, _ error) {
	for batch := range slices.Chunk(ids, vmLookups) {
		args := make([]any, vmLookups)
		for i := range args {
			args[i] = string(batch[min(i, len(batch)-1)])
		}
		var w where
		w.and("id in (?"+strings.Repeat(", ?", vmLookups-1)+")", args...)
		rows, err := r.DB.Query(ctx, `select seq, body from vms`+w.String(), w.args...)
		found, err := collect(rows, err, scanVersionedVM)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func scanVersionedVM(rows Rows) (v persistence.VersionedVM, _ error) {
	var body []byte
	if err := rows.Scan(&v.Version, &body); err != nil {
		return v, err
	}
	if err := parse(body, &v.VM); err != nil {
		return v, damaged("VM", err)
	}
	return v, nil
}
