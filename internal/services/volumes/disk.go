package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Disk is the private status of a volume or a snapshot. On the hypervisor, a snapshot is a volume that is never attached.
type Disk struct {
	hcp.StoredVolume
	Cluster  hcp.ClusterID `json:"cluster"`
	Zone     hcp.ZoneID    `json:"zone"`
	ZoneName string        `json:"zone_name"`
	Class    string        `json:"class,omitempty"`
	SizeGiB  int           `json:"size_gib"`
	// Key is the ID of the key of an encrypted disk, whose header has the wrapped passphrase.
	Key string `json:"key,omitempty"`
	// MigratedTo is as in hcp.Volume. The volume takes capacity by Class, as before.
	MigratedTo string `json:"migrated_to,omitempty"`
	// LocationVersion is the version of the persistence.RecordVolumeLocation that StoredVolume accounts for.
	LocationVersion int64 `json:"location_version,omitempty"`

	// These are for the create.
	Pool string            `json:"pool,omitempty"`
	Near hcp.ProviderRef   `json:"near,omitzero"`
	From *hcp.StoredVolume `json:"from,omitempty"`
	// Backup has only the disk that the volume gets.
	Backup *hcp.Backup `json:"backup,omitempty"`

	Task    *hcp.TaskRef `json:"task,omitempty"`
	TaskOp  hcp.VolumeOp `json:"task_op,omitempty"` // what started Task
	Percent int          `json:"percent,omitempty"`
	// IsSettled is true if no call of the create can still take effect. Otherwise the rollback keeps looking for the
	// volume for a while after AbsentSince.
	IsSettled   bool      `json:"is_settled,omitempty"`
	AbsentSince time.Time `json:"absent_since,omitzero"`
}

// storedAs returns the name and the home of a new resource on its hypervisor. No VM has the digits of its ID.
func storedAs(id string) hcp.StoredVolume {
	_, digits, _ := strings.Cut(id, "_")
	return hcp.StoredVolume{Name: string(hcp.KindVolume) + "_" + digits, Home: hcp.VMID(string(hcp.KindVM) + "_" + digits)}
}

// readLocation learns where the last VM that had the volume has left it, because a volume migrates with its VM.
func (d *Disk) readLocation(ctx context.Context, store persistence.Catalogue, id string) error {
	r, err := store.GetRecord(ctx, persistence.RecordVolumeLocation, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return d.learnLocation(r)
}

func (d *Disk) learnLocation(r persistence.Record) error {
	if r.Version == d.LocationVersion {
		return nil
	}
	var left hcp.StoredVolume
	if err := json.Unmarshal(r.Body, &left); err != nil {
		return err
	}
	d.StoredVolume, d.LocationVersion = left, r.Version
	return nil
}

// reserve counts the disk toward the quota, and keeps its key from being deleted. It takes capacity only in the cluster's
// default storage, which VMs share.
func (d Disk) reserve(env kind.Env) {
	if d.Key != "" {
		env.Connect(hcp.EdgeConnectedTo, d.Key)
	}
	env.Count(hcp.ResourceStorageGiB, int64(d.SizeGiB))
	if d.Class == "" {
		env.TakeDisk(d.Cluster, int64(d.SizeGiB))
	}
}

// diskSteps returns the steps that create and delete the disk in a status.
func diskSteps[S, T any](diskOf func(*T) *Disk) (create, remove []kind.Step[S, T]) {
	on := func(action func(work, context.Context) error) func(context.Context, *kind.Object[S, T]) error {
		return func(ctx context.Context, o *kind.Object[S, T]) error {
			return action(work{diskOf(&o.Status), o.Meta, o.Job}, ctx)
		}
	}
	create = []kind.Step[S, T]{
		// Another place would hide a disk that exists behind a new one.
		{Name: "place", Do: on(work.place), Overwrites: func(kind.Object[S, T]) bool { return true }},
		{Name: "create", Do: on(work.create), Undo: on(work.discard), UndoDeletes: true},
	}
	return create, []kind.Step[S, T]{{Name: "delete", Do: on(work.remove)}}
}

// work is one call of a step.
type work struct {
	*Disk
	meta resource.Meta
	job  *kind.Job
}

func (w work) place(ctx context.Context) error {
	if w.From != nil {
		if err := w.checkSource(ctx); err != nil {
			return err
		}
	}
	p, err := w.call(ctx, hcp.VolumePlace, "")
	if err == nil {
		w.Storage, w.IsSettled, w.AbsentSince = p.Storage, false, time.Time{}
	}
	return err
}

// checkSource repeats the check of the request, now that the store lets no VM attach the source.
func (w work) checkSource(ctx context.Context) error {
	source, err := Find(ctx, w.job.Store, w.meta.Project, w.From.Name)
	if hcp.IsCode(err, hcp.CodeNotFound) { // It is a snapshot.
		return nil
	} else if err != nil {
		return err
	}
	*w.From = source.Stored() // The source may have migrated before a retry.
	return checkCopy(ctx, w.job.Store, source)
}

func (w work) create(ctx context.Context) error {
	_, err := w.call(ctx, hcp.VolumeMake, w.Storage)
	w.IsSettled = false
	if e, isFailure := errors.AsType[*hcp.Error](err); isFailure {
		w.IsSettled = w.job.Intent.Attempt <= 1 && e.Code != hcp.CodeOutcomeUnknown && e.Code != hcp.CodeUnavailable
	}
	return err
}

func (w work) discard(ctx context.Context) error { return w.removeSettled(ctx, hcp.VolumeRemove) }

// removeSettled repeats a removal until no earlier call can still create the file.
func (w work) removeSettled(ctx context.Context, op hcp.VolumeOp) error {
	p, err := w.call(ctx, op, w.Storage)
	if err != nil || w.IsSettled {
		return err
	}
	if w.AbsentSince.IsZero() {
		w.AbsentSince = w.job.Now
	}
	if left := w.AbsentSince.Add(p.Settle).Sub(w.job.Now); left > 0 {
		return kind.Pending{After: min(left, time.Second)}
	}
	return nil
}

// remove deletes only in the recorded storage, because a file with the same name elsewhere may be somebody's copy.
func (w work) remove(ctx context.Context) error {
	if w.meta.ObservedGeneration == 0 && w.Storage == "" { // Its create never got to the hypervisor.
		return nil
	}
	if err := w.readLocation(ctx, w.job.Store, w.meta.ID); err != nil {
		return err
	}
	_, err := w.call(ctx, hcp.VolumeRemove, w.Storage)
	return err
}

// exists looks for the disk as for the source of a copy: in its storage, and then wherever it may have migrated.
func (w work) exists(ctx context.Context) (bool, error) {
	for _, storage := range slices.Compact([]string{w.Storage, ""}) {
		found, err := w.find(ctx, hcp.StoredVolume{Name: w.Name, Home: w.Home, Storage: storage, Leftover: w.Leftover})
		if err == nil {
			w.Storage, w.Task = found, nil
			return true, nil
		} else if hcp.AsError(err).Reason != "volume_missing" {
			return false, err
		}
	}
	return false, nil
}

// find returns the storage that has a complete copy, or fails with volume_missing.
func (w work) find(ctx context.Context, sought hcp.StoredVolume) (string, error) {
	probe := Disk{StoredVolume: w.StoredVolume, Cluster: w.Cluster, From: &sought}
	p, err := work{&probe, w.meta, w.job}.call(ctx, hcp.VolumePlace, "")
	return p.Storage, err
}

// call has the cluster's owner run one round. It returns kind.Pending until the operation is done.
func (w work) call(ctx context.Context, op hcp.VolumeOp, storage string) (p hcp.VolumeProgress, err error) {
	job := w.job
	c := hcp.VolumeCall{Op: op, Volume: w.StoredVolume, From: w.From, SizeGiB: w.SizeGiB, Pool: w.Pool, Near: w.Near, Backup: w.Backup,
		Resource: w.meta.ID, Project: w.meta.Project, Kind: job.Kind, Step: job.Intent.Step, Attempt: job.Intent.Attempt, Task: w.Task}
	c.Volume.Storage, c.Key = storage, w.Key
	answer, err := job.Submitter.Submit(ctx, resource.Request{Call: hcp.Call{TraceID: job.TraceID},
		Command: &hcp.Command{Verb: hcp.VerbClusterVolume, Cluster: w.Cluster, Job: job.ID, VolumeCall: &c}})
	if err == nil {
		err = json.Unmarshal(answer.Body, &p)
	}
	if err != nil {
		if reason := hcp.AsError(err).Reason; reason == "frozen" || reason == "observe_mode" {
			return p, kind.Pending{After: time.Second, Renew: true}
		}
		return p, err
	}
	if w.Task = p.Task; p.Task != nil && (c.Task == nil || p.Task.ID != c.Task.ID) {
		w.TaskOp = op
	}
	switch {
	case p.Failure != nil && w.TaskOp == op: // A rollback only waits for the task of the create, however that ends.
		return p, p.Failure.Error()
	case p.IsDone:
		return p, nil
	case op == hcp.VolumeSave, op == hcp.VolumeLoad:
		running := job.Running(p.Percent)
		running.Wait = p.Wait
		return p, running
	}
	isAdvancing := p.Percent > w.Percent // A large copy can take hours, and one that hangs still ends.
	w.Percent = p.Percent
	return p, kind.Pending{Progress: p.Percent, Renew: isAdvancing}
}

// diskOf returns the private status of a volume or a snapshot.
func diskOf(r resource.Resource) (Disk, error) {
	var status Status
	err := json.Unmarshal(r.Status, &status)
	return status.Private, err
}
