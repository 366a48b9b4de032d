package provider

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
	"github.com/lotuscloud/hcp/persistence"
)

var storageClassName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// judgeStorageClass returns what is wrong with a storage class option, if anything.
func judgeStorageClass(class, pool string) string {
	switch {
	case !storageClassName.MatchString(class):
		return "the name of a storage class can have up to 63 lowercase letters, digits and hyphens"
	case pool == "":
		return "must be the name of a pool, storage, datastore or folder"
	}
	return ""
}

// workOnVolume runs one round of a step of an independent volume or its snapshot. Their actors have no driver, and may
// be on a node that cannot reach the hypervisor.
func (a *Actor) workOnVolume(m Ask) {
	c, s, deps := *m.Command.VolumeCall, a.session(), a.deps
	if c.Op == hcp.VolumeStop {
		answerWith(m, hcp.VolumeProgress{IsDone: deps.Backups.Reads.Stop(c.Resource)})
		return
	}
	if f := deps.Freezes().Of(a.id, c.Project, c.Kind); f != nil {
		m.Reply(refuse(f.Refusal()))
		return
	}
	if a.driver != nil && !a.reach.Reachable {
		m.Reply(refuse(hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the hypervisor is unreachable")))
		return
	}
	round := volumeRound{VolumeCall: c, deps: deps, cordoned: s.Cordoned, token: drivers.Token{VM: c.Volume.Home, Job: m.Command.Job, Step: c.Step, Attempt: c.Attempt},
		f: &Fenced{Inner: s.Driver, MaySend: s.MaySend, Admit: s.Admit, Log: &CallLog{}, Now: deps.Clock.Now, Timeout: a.callTimeout(m.Command, time.Second/2)}}
	round.f.Check = func(ctx context.Context) error {
		row, err := persistence.ResourcesOf(deps.Store).GetResource(ctx, c.Project, c.Kind.TargetKind(), c.Resource)
		if err != nil || row.Turn != (persistence.Turn{Job: m.Command.Job, Step: c.Step, Attempt: c.Attempt}) {
			return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonFenced, "the call was superseded before it was sent").WithCause(err)
		}
		return nil
	}
	if id := a.id; deps.Called != nil {
		round.f.Observe = func(ctx context.Context, op string, began, ended time.Time, err error) {
			deps.Called(ctx, id, op, began, ended, err)
		}
	}
	a.askDriver(m, func(ctx context.Context, _ drivers.Driver) (any, error) {
		progress, err := round.run(ctx)
		progress.Settle = s.Info.SettleTime
		return progress, err
	})
}

// volumeRound is one round of a hcp.VolumeCall.
type volumeRound struct {
	hcp.VolumeCall
	deps     *Deps
	f        *Fenced
	token    drivers.Token
	cordoned []string
}

func (r volumeRound) run(ctx context.Context) (p hcp.VolumeProgress, err error) {
	p.Storage = r.Volume.Storage
	if r.Task != nil {
		switch status, err := r.f.Poll(ctx, *r.Task); {
		case err != nil:
			return p, err
		case status.State == drivers.TaskRunning:
			p.Task, p.Percent = r.Task, status.Progress
			return p, nil
		case status.State == drivers.TaskFailed && status.Err != nil:
			p.Failure = status.Err.Wire()
			return p, nil
		}
	}
	var task drivers.Task
	switch r.Op {
	case hcp.VolumePlace:
		p.Storage, err = r.place(ctx)
		p.IsDone = true
		return p, err
	case hcp.VolumeSave, hcp.VolumeLoad:
		return r.transfer()
	case hcp.VolumePlanCopy:
		want := drivers.VolumePlacement{Pool: r.Pool, Near: r.Near}
		return locatedAt(volumemigration.Plan(ctx, r.f, r.Volume, want))
	case hcp.VolumeRecover:
		return locatedAt(volumemigration.Recover(ctx, r.f, r.Volume, "", hcp.ProviderRef{}))
	case hcp.VolumeCopyTo:
		task, err = volumemigration.Copy(ctx, r.f, r.token, r.Volume)
		p.IsDone = task.Note == drivers.NoteAlreadyThere
	case hcp.VolumeRemoveLeftover:
		task, err = volumemigration.RemoveLeftover(ctx, r.f, r.token, r.Volume)
		p.IsDone = task.Note == drivers.NoteAlreadyAbsent
	case hcp.VolumeMake:
		task, err = r.make(ctx)
		p.IsDone = task.Note == drivers.NoteAlreadyThere
	case hcp.VolumeRemove:
		found, failed := r.find(ctx, r.Volume, true)
		if found == nil {
			p.IsDone = true
			return p, failed
		}
		p.Storage, r.Volume.Storage = found.Storage, found.Storage
		task, err = r.f.DeleteVolume(withRecord(ctx, r.Volume, true), r.token, hcp.ProviderRef{}, r.Volume.Name)
	}
	if !task.Done {
		p.Task = &task.Ref
	}
	return p, err
}

func locatedAt(v hcp.StoredVolume, err error) (hcp.VolumeProgress, error) {
	return hcp.VolumeProgress{IsDone: true, Storage: v.Storage, Leftover: v.Leftover, IsInDoubt: v.IsInDoubt}, err
}

func (r volumeRound) place(ctx context.Context) (string, error) {
	if r.From != nil {
		if err := volumemigration.CheckCertain(ctx, r.f, *r.From); err != nil {
			return "", err
		}
		source, err := r.find(ctx, *r.From, false)
		if source != nil {
			return source.Storage, nil
		} else if err == nil {
			err = hcp.Errorf(hcp.CodeNotFound, "volume_missing", "the source no longer exists on the hypervisor")
		}
		return "", err
	}
	return r.f.PlaceVolume(ctx, drivers.VolumePlacement{Pool: r.Pool, SizeGiB: r.SizeGiB, Near: r.Near, Cordoned: r.cordoned})
}

func (r volumeRound) make(ctx context.Context) (drivers.Task, error) {
	if r.From != nil {
		return through(ctx, r.f, hcp.CapCopyVolumes, "copy_volume", true, func(ctx context.Context, c drivers.VolumeCopier) (drivers.Task, error) {
			return c.CopyVolume(ctx, r.token, r.Volume.Name, drivers.VolumeRecord{Name: r.From.Name, Home: r.From.Home, Storage: r.Volume.Storage})
		})
	}
	if r.Key != "" {
		ctx = drivers.WithKeyring(ctx, r.deps.Keyring, r.Project)
		ctx = drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{{Name: r.Volume.Name, Storage: r.Volume.Storage, Key: r.Key}})
	}
	return r.f.CreateVolumeIn(ctx, r.token, r.Volume.Storage, r.Volume.Name, r.SizeGiB)
}

// find returns nil without an error if the volume surely does not exist.
func (r volumeRound) find(ctx context.Context, v hcp.StoredVolume, isUnwanted bool) (*drivers.Volume, error) {
	all, err := r.f.Volumes(withRecord(ctx, v, isUnwanted), v.Home, hcp.ProviderRef{})
	if i := slices.IndexFunc(all, func(one drivers.Volume) bool { return one.IsOurs && one.Name == v.Name }); i >= 0 && err == nil {
		return &all[i], nil
	}
	return nil, err
}

func withRecord(ctx context.Context, v hcp.StoredVolume, isUnwanted bool) context.Context {
	record := drivers.VolumeRecord{Name: v.Name, Storage: v.Storage, Leftover: v.Leftover, IsUnwanted: isUnwanted}
	return drivers.WithVolumeRecords(ctx, []drivers.VolumeRecord{record})
}
