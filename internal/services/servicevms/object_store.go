package servicevms

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// recheckStoreEvery catches a job that has read the provider before a change, and has written its documents after it.
const recheckStoreEvery = 10 * time.Minute

// StoreFollower passes a change of the object storage's address or CA on to all groups that use it.
type StoreFollower struct {
	Hub       *Hub
	Providers *backend.Registry

	passed    protocol.ObjectStore
	recheckAt time.Duration
}

// Step does nothing while the provider is as it was last passed on.
func (f *StoreFollower) Step(ctx context.Context) error {
	present, err := ObjectStore(ctx, f.Providers)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) { // There is no provider.
		return nil
	}
	now := f.Hub.clock.Mono()
	if err != nil || *present == f.passed && now < f.recheckAt {
		return err
	}
	groups, err := f.Hub.store.ListRecords(ctx, recordGroup, "")
	isDone := true
	for _, g := range groups {
		isCurrent, groupErr := f.Hub.pointAt(ctx, g.ID, *present)
		isDone, err = isDone && isCurrent, errors.Join(err, groupErr)
	}
	if isDone && err == nil {
		f.passed, f.recheckAt = *present, now+recheckStoreEvery
	}
	return err
}

// pointAt leaves a group alone whose members have newer settings than a restored store, until its owner has decided.
func (h *Hub) pointAt(ctx context.Context, group string, present protocol.ObjectStore) (isCurrent bool, _ error) {
	isOutdated := func(d *dossier) bool { return d.ObjectStore != nil && *d.ObjectStore != present }
	var stored dossier
	if err := h.unseal(ctx, recordGroup, group, &stored); hcp.IsCode(err, hcp.CodeNotFound) || err == nil && !isOutdated(&stored) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	_, err := h.amend(ctx, group, func(d *dossier, v View) error {
		if isOutdated(d) && !v.IsAhead() {
			d.ObjectStore = &present
		}
		isCurrent = !isOutdated(d)
		return nil
	})
	if _, isPending := errors.AsType[kind.Pending](err); isPending { // A job has changed the group at the same time.
		return false, nil
	}
	return isCurrent, err
}
