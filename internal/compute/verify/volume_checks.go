package verify

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// withIndependent creates an independent volume that the main VM can reach, calls use and deletes the volume.
func (l *lab) withIndependent(ctx context.Context, use func(*volume) error) (err error) {
	v := l.loose[0]
	keeper, _ := drivers.As[drivers.VolumeKeeper](l.Driver)
	if v.storage, err = keeper.PlaceVolume(ctx, drivers.VolumePlacement{SizeGiB: 1, Near: l.main.ref}); err != nil {
		return err
	}
	create := func(tok drivers.Token) (drivers.Task, error) {
		return keeper.CreateVolumeIn(v.alone(ctx), tok, v.storage, v.name, 1)
	}
	return inOrder(
		func() error { return l.until(ctx, v.home, drivers.NoteAlreadyThere, create) },
		func() error { return use(v) },
		func() error { return l.removeVolume(ctx, v) },
	)
}

// alone tells the driver that a call is about this volume and no VM.
func (v *volume) alone(ctx context.Context) context.Context {
	return drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: v.name, Storage: v.storage}})
}

// lendVolume attaches an independent volume to the main VM, and detaches it.
func (l *lab) lendVolume(ctx context.Context) error {
	m := l.main
	return l.withIndependent(ctx, func(v *volume) error {
		own, _ := drivers.VolumeRecords(ctx)
		ctx := drivers.WithVolumeRecords(ctx, append([]drivers.VolumeRecord{v.record()}, own...))
		attach := func(tok drivers.Token) (drivers.Task, error) { return l.disks().AttachVolume(ctx, tok, m.ref, v.name) }
		detach := func(tok drivers.Token) (drivers.Task, error) { return l.disks().DetachVolume(ctx, tok, m.ref, v.name) }
		return inOrder(
			func() error { return l.until(ctx, m.id, drivers.NoteAlreadyThere, attach) },
			func() error { return l.until(ctx, m.id, drivers.NoteAlreadyDetached, detach) },
		)
	})
}

// transferVolume writes and reads a detached volume, as its restore and its backup do.
func (l *lab) transferVolume(ctx context.Context) error {
	transferrer, _ := drivers.As[drivers.VolumeTransferrer](l.Driver)
	return l.withIndependent(ctx, func(v *volume) error {
		format, err := transferrer.VolumeFormat(ctx, v.record())
		if err != nil {
			return err
		}
		p := newPattern(v.name)
		err = l.send(ctx, p, format, func(ctx context.Context, file drivers.DiskFile) error {
			return transferrer.WriteVolume(v.alone(ctx), l.token(v.home), v.record(), file)
		})
		if err != nil {
			return err
		}
		return l.compareVolume(ctx, "the volume", v, p)
	})
}

func (l *lab) compareVolume(ctx context.Context, what string, v *volume, p pattern) error {
	transferrer, canRead := capable[drivers.VolumeTransferrer](l, hcp.CapVolumeTransfer)
	if !canRead || p == nil {
		l.note = what + " was not compared, which needs disk_import and volume_transfer"
		return nil
	}
	return l.compare(ctx, what, p, func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		return transferrer.ReadVolume(v.alone(ctx), l.token(v.home), v.record(), receive)
	})
}

func (l *lab) copyDetached(ctx context.Context) error {
	return l.detached(ctx, func() error { return l.copyVolume(ctx) })
}

func (l *lab) copyAttached(ctx context.Context) error {
	var refusal error
	err := l.running(ctx, l.main, func() error {
		err := l.copyVolume(ctx)
		if hcp.IsCode(err, hcp.CodeConflict) && hcp.AsError(err).Reason == "attached" {
			refusal, err = skipped("the storage "+l.main.volume.storage+" copies only detached volumes"), nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return refusal
}

func (l *lab) copyVolume(ctx context.Context) error {
	source, v := l.main.volume, l.loose[1]
	copier, _ := drivers.As[drivers.VolumeCopier](l.Driver)
	v.storage = source.storage
	clone := func(tok drivers.Token) (drivers.Task, error) {
		return copier.CopyVolume(v.alone(ctx), tok, v.name, source.record())
	}
	return inOrder(
		func() error { return l.until(ctx, v.home, drivers.NoteAlreadyThere, clone) },
		func() error { return l.compareVolume(ctx, "the copy", v, l.main.patterns[source.name]) },
		func() error { return l.removeVolume(ctx, v) },
	)
}
