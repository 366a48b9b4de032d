package provider

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// Copier copies one disk, as diskcopy.Copier does.
type Copier interface {
	Copy(ctx context.Context, r diskcopy.Request, progress func(percent int)) (result string, err error)
}

// transfer polls the copy between a detached volume and its backup, which runs in the background on this node.
func (r volumeRound) transfer() (p hcp.VolumeProgress, err error) {
	poll := r.deps.Backups.Reads.Poll
	if r.Op == hcp.VolumeLoad {
		poll = r.deps.Backups.Reads.PollUrgent
	}
	state := poll(string(r.Project), r.Resource, fmt.Sprint(r.token), func(ctx context.Context, progress func(int)) (string, error) {
		request, err := r.copyRequest(ctx)
		if err != nil {
			return "", err
		}
		return r.deps.Copier.Copy(ctx, request, progress)
	})
	p.Percent, p.Wait, p.IsDone = state.Percent, state.Wait, state.IsOver
	if state.IsOver && state.Err == nil && r.Op == hcp.VolumeSave {
		p.Saved, state.Err = backuptarget.Saved(state.Result)
	}
	return p, state.Err
}

func (r volumeRound) copyRequest(ctx context.Context) (diskcopy.Request, error) {
	b := *r.Backup
	volume := drivers.VolumeRecord{Name: r.Volume.Name, Home: r.Volume.Home, Storage: r.Volume.Storage, Leftover: r.Volume.Leftover}
	repository, err := r.deps.Backups.Repository(ctx, b.Target, b.Project)
	if err != nil {
		return diskcopy.Request{}, err
	}
	if r.Op == hcp.VolumeSave {
		if err := volumemigration.CheckCertain(ctx, r.f, r.Volume); err != nil {
			return diskcopy.Request{}, err
		}
		return backuptarget.SaveRequest(repository, b, b.Disks[0], func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return r.f.ReadVolume(ctx, r.token, volume, receive)
		}), nil
	}
	format, err := r.f.VolumeFormat(ctx, volume)
	return diskcopy.Request{From: backuptarget.Reader(repository, b.Disks[0]), SizeGiB: r.SizeGiB, Format: format,
		IsEncrypted: b.Disks[0].Key != "", Raw: &drivers.RawRead{},
		To: diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
			return r.f.WriteVolume(ctx, r.token, volume, file)
		})}, err
}
