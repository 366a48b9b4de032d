package sqlstore

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

var _ persistence.VMVersions = Reads{}

// ScanVMVersions implements persistence.VMVersions.
func (r Reads) ScanVMVersions(ctx context.Context, cluster hcp.ClusterID, visit func(hcp.VMID, persistence.VMVersion)) error {
	rows, err := r.DB.Query(ctx, `select id, epoch, seq from vms where cluster = $1 and gone = 0`, cluster)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }()
	var id string
	var version persistence.VMVersion
	columns := []any{&id, &version.Epoch, &version.Seq}
	for rows.Next() {
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		visit(hcp.VMID(id), version)
	}
	return rows.Err()
}

// vmLookups is the number of IDs in a query. Shorter lists are padded, so that one prepared statement serves all.
const vmLookups = 64

// VMsByID implements persistence.VMVersions.
func (r Reads) VMsByID(ctx context.Context, ids []hcp.VMID) ([]hcp.Known, error) {
	all := make([]hcp.Known, 0, len(ids))
	for batch := range slices.Chunk(ids, vmLookups) {
		args := make([]any, vmLookups)
		for i := range args {
			args[i] = string(batch[min(i, len(batch)-1)])
		}
		var w where
		w.and("v.id in (?"+strings.Repeat(", ?", vmLookups-1)+")", args...)
		known, err := collectKnown(r.DB.Query(ctx, `select `+knownColumns+` from vms v`+knownJoins+w.String(), w.args...))
		if err != nil {
			return nil, err
		}
		all = append(all, known...)
	}
	return all, nil
}
