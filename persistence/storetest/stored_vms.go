package storetest

import (
	"errors"
	"reflect"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// checkStoredVMs checks that the optional ListStoredVMs yields the same views as ListVMs did.
func (w *world) checkStoredVMs(f persistence.VMFilter, want []hcp.Known) {
	w.t.Helper()
	store, has := w.store.(persistence.StoredVMs)
	if !has {
		return
	}
	rows, err := store.ListStoredVMs(w.ctx, f)
	if errors.Is(err, errors.ErrUnsupported) {
		return
	}
	w.check(err, "list the stored VMs")
	if !slices.EqualFunc(rows, want, func(row persistence.StoredVM, k hcp.Known) bool {
		return row.ID == k.VM.ID && reflect.DeepEqual(ok(store.DecodeVM(row))(w).View(), k.View())
	}) {
		w.t.Fatalf("ListStoredVMs and ListVMs differ for %+v", f)
	}
}
