package api_test

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const heldSystemBackup = "hcp-20261217T020000Z"

// holdSystemBackup records that a node has a backup of HCP from after a restore.
func (w *world) holdSystemBackup() {
	r, err := w.store.GetRecord(w.t.Context(), "self_backup", "self-backup")
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		must(w.t, err)
	}
	r.Kind, r.ID = "self_backup", "self-backup"
	r.Body = []byte(`{"locals":[{"name":"` + heldSystemBackup + `","node":"n1","held":true}]}`)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: r}}})
}
