package backuptarget

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

// watched records the damage that any use of a repository finds.
type watched struct {
	Repository
	vault  *Vault
	target string
	name   hcp.ProjectID
}

func (w watched) Load(ctx context.Context, disk hcp.BackupDisk, to io.Writer) error {
	return w.note(ctx, disk.Snapshot, w.Repository.Load(ctx, disk, to))
}

func (w watched) Save(ctx context.Context, b hcp.Backup, disk hcp.BackupDisk, content diskcopy.Stream) (hcp.BackupDisk, error) {
	saved, err := w.Repository.Save(ctx, b, disk, content)
	return saved, w.note(ctx, "", err)
}

func (w watched) Check(ctx context.Context) error {
	if err := w.Repository.Check(ctx); err != nil {
		return w.note(ctx, "", err)
	}
	return w.Ledger().forget(ctx, DamageEntry)
}

// Forget succeeds if damage has only kept it from freeing the space.
func (w watched) Forget(ctx context.Context, backup string) error {
	err := w.note(ctx, "", w.Repository.Forget(ctx, backup))
	if isUnpruned(err) {
		return nil
	}
	return err
}

// markTimeout bounds the recording of damage, which goes on if the read is cancelled meanwhile.
const markTimeout = 30 * time.Second

// note returns err, unless that is damage which cannot be recorded now. The caller's retry then finds it again.
func (w watched) note(ctx context.Context, snapshot string, err error) error {
	if !HasReason(err, ReasonDamaged) {
		return err
	}
	isGone := snapshot != "" && lacksSnapshot(ctx, w.Repository, snapshot)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	var marked catalog.Repository
	markErr := catalog.UpdateRepository(ctx, w.vault.Providers.Store, w.target, w.name, func(r *catalog.Repository) {
		if isGone {
			r.Gone = catalog.WithSnapshot(r.Gone, snapshot)
		} else {
			r.Unreadable, r.DamagedAt = catalog.WithSnapshot(r.Unreadable, snapshot), cmp.Or(r.DamagedAt, w.vault.Providers.Clock.Now())
		}
		marked = *r
	})
	if markErr != nil {
		return unavailable(errors.New(err.Error() + "; recording that failed: " + markErr.Error()))
	}
	if w.vault.OnDamage != nil {
		w.vault.OnDamage(ctx, marked)
	}
	if !isGone {
		_ = w.Ledger().markDamaged(ctx) // Only a store that is restored needs it, and the target may be read-only.
	}
	return err
}

func (w watched) noteDifferences(ctx context.Context, b hcp.Backup) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	if err := catalog.NoteDifferences(ctx, w.vault.Providers.Store, b); err != nil {
		return unavailable(err)
	}
	return nil
}

// lacksSnapshot reports whether a snapshot was deleted, such as by another installation. That says nothing about the others.
func lacksSnapshot(ctx context.Context, r Repository, snapshot string) bool {
	all, err := r.Snapshots(ctx)
	return err == nil && !slices.ContainsFunc(all, func(s Snapshot) bool { return s.IsNamed(snapshot) })
}

// HasReason reports whether err is an *hcp.Error with that reason.
func HasReason(err error, reason string) bool {
	e, is := errors.AsType[*hcp.Error](err)
	return is && e.Reason == reason
}
