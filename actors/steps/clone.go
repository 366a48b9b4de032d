package steps

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// cloneJobs declares the job of a clone and the job that holds its source meanwhile. Each reads the other's row, so
// neither depends on a message. The hold cannot be cancelled: a delete of the source waits for the copy.
func cloneJobs() []saga.Definition {
	return []saga.Definition{
		{Kind: hcp.JobClone, Steps: []saga.Step{
			{Name: "hold_source", Do: holdSource, Cancellable: true},
			{Name: "prepare", Do: prepare, Undo: discardClonedVolumes, Reads: true, Cancellable: true},
			{Name: "create", Do: createLikeSource, Undo: recordingKeptDisks(remove), Makes: true, Cancellable: true},
			{Name: "configure", Do: configure, Follows: true, Cancellable: true},
			{Name: "create_volumes", Do: onNewVM(createVolumes), Cancellable: true},
			{Name: stepCopy, Do: cloneDisks, Undo: awaitClonedDisk, Cancellable: true},
			{Name: "start", Do: afterPorts(startIfAsked), Undo: forceOff, Cancellable: true},
			{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobHoldForClone, Steps: []saga.Step{{Name: "hold", Do: holdForClone, Reads: true}}},
	}
}

const (
	stepCopy = "copy"
	// holdPause is short, because the source's next job waits for the hold to notice that the copy is over.
	holdPause = 500 * time.Millisecond
	// holdCheckEvery is how many rounds of a hold pass between two checks that the source is still off.
	holdCheckEvery = 10
)

// holdSource waits until the source runs a hold for this clone. The clones of one VM take turns.
func holdSource(ctx context.Context, in saga.Input) saga.Result {
	source, jobs, err := in.Peers.Load(ctx, in.Job.Params.Peer)
	if err == nil && source.Cluster != in.VM.Cluster {
		return sourceChanged(nil)
	}
	at := slices.IndexFunc(jobs, holds(in.VM.ID))
	if err == nil && at < 0 {
		err = in.Peers.Send(ctx, hcp.Command{Verb: hcp.VerbHoldForClone, Cluster: source.Cluster, VM: source.ID, Clone: in.VM.ID})
	}
	switch {
	case at == 0:
		_, res := heldSource(ctx, in)
		return res
	case err == nil, hcp.AsError(err).Reason == "queue_full":
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	case hcp.IsCode(err, hcp.CodeNotFound), hcp.IsCode(err, hcp.CodeConflict):
		return sourceChanged(err)
	}
	return saga.Fail(err)
}

func holds(clone hcp.VMID) func(hcp.Job) bool {
	return func(j hcp.Job) bool { return j.Kind == hcp.JobHoldForClone && j.Params.Peer == clone }
}

// heldSource returns the source if it is held, off and as it was when the clone was accepted. The result is then Done,
// and pins the clone to the source's host, which admission does not know before the source's first inventory scan.
func heldSource(ctx context.Context, in saga.Input) (hcp.VM, saga.Result) {
	source, jobs, err := in.Peers.Load(ctx, in.Job.Params.Peer)
	if err != nil {
		return source, saga.Fail(err)
	}
	if slices.IndexFunc(jobs, holds(in.VM.ID)) != 0 || source.Ref == nil || !in.VM.MatchesSource(source) {
		return source, sourceChanged(nil)
	}
	obs, err := in.Driver.Get(ctx, *source.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return source, sourceChanged(err)
	case err != nil:
		return source, saga.Fail(err)
	case !obs.Marked(source.ID), obs.Power != hcp.PowerStopped, in.VM.Host != "" && obs.Ref.Host != in.VM.Host:
		return source, sourceChanged(nil)
	}
	return source, saga.Finish("").With(saga.Change{Edit: func(vm *hcp.VM) { vm.Host = obs.Ref.Host }})
}

func sourceChanged(cause error) saga.Result {
	return saga.Result{Outcome: saga.Failed, NoRetry: true,
		Err: hcp.Errorf(hcp.CodeConflict, "source_changed", "the source VM was started, changed or deleted before its disks were copied").
			WithHint("stop the source VM and clone it again").WithCause(cause)}
}

// holdForClone lasts as long as the clone may read this VM's disks. It fails if the VM is started outside HCP, which
// fails the clone too.
func holdForClone(ctx context.Context, in saga.Input) saga.Result {
	clone, jobs, err := in.Peers.Load(ctx, in.Job.Params.Peer)
	switch {
	case err != nil && !hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Fail(err)
	case len(jobs) == 0 || !readsSource(jobs[0]):
		return endHold(ctx, in, clone, jobs)
	case in.Round%holdCheckEvery == 0:
		obs, res, ok := ours(ctx, in)
		if !ok {
			return res
		}
		if obs.Power != hcp.PowerStopped {
			return never(hcp.CodeConflict, "changed_meanwhile", "the VM was started outside HCP while it was being cloned").With(seen(in, obs))
		}
	}
	return saga.Result{Outcome: saga.Again, After: min(pause(in.Round), holdPause), IsQueued: true}
}

// endHold releases the source. If a queued job will destroy its disks, the hold lasts as long as the clone's job, because a
// rollback removes the copy, and it succeeds only if the clone exists.
func endHold(ctx context.Context, in saga.Input, clone hcp.VM, cloning []hcp.Job) saga.Result {
	_, queued, err := in.Peers.Load(ctx, in.VM.ID)
	isThisHold := func(a hcp.AwaitedJob) bool { return a.ID == in.Job.ID }
	switch {
	case err != nil:
		return saga.Fail(err)
	case !slices.ContainsFunc(queued, func(j hcp.Job) bool { return slices.ContainsFunc(j.Params.After, isThisHold) }):
		return saga.Finish("")
	case len(cloning) > 0 && cloning[0].Kind == hcp.JobClone && cloning[0].Phase == hcp.PhaseForward:
		return saga.Result{Outcome: saga.Again, After: holdPause, IsQueued: true}
	case clone.ID == "" || clone.Cloning:
		return never(hcp.CodeConflict, "clone_failed", "the clone was not created")
	}
	return saga.Finish("")
}

func readsSource(j hcp.Job) bool {
	copyAt := slices.IndexFunc(j.Steps, func(s hcp.Step) bool { return s.Name == stepCopy })
	return j.Kind == hcp.JobClone && (j.Step == copyAt || j.Step < copyAt && j.Phase == hcp.PhaseForward)
}

// createLikeSource tells the driver whose guest the new VM will run.
func createLikeSource(ctx context.Context, in saga.Input) saga.Result {
	describe := in.Spec
	in.Spec = func() (drivers.Spec, error) {
		source, _, err := in.Peers.Load(ctx, in.Job.Params.Peer)
		if err != nil {
			return drivers.Spec{}, err
		}
		spec, err := describe()
		if source.Ref != nil { // Otherwise the copy reports that the source has changed.
			spec.CloneOf = &drivers.DiskSource{VM: source.ID, Ref: *source.Ref, Volume: drivers.BootDisk}
		}
		return spec, err
	}
	return create(ctx, in)
}

// onNewVM reports a VM that is missing right after its create as a create without effect.
func onNewVM(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		res := action(ctx, in)
		if res.Outcome == saga.Failed && res.Err.Reason == "missing" {
			return notCreated().With(res.Change)
		}
		return res
	}
}

// cloneDisks asks for the copy of each disk in turn, until the driver has them all.
func cloneDisks(ctx context.Context, in saga.Input) saga.Result {
	cloner, is := drivers.As[drivers.DiskCloner](in.Driver)
	if !is {
		return lacks(hcp.CapClone)
	}
	disks := append([]hcp.Volume{{ID: drivers.BootDisk, SizeGiB: in.VM.Flavor.DiskGiB}}, in.VM.Volumes...)
	if in.Step.Task != nil {
		return followCopy(ctx, in, disks)
	}
	source, res := heldSource(ctx, in)
	if res.Outcome != saga.Done {
		return res
	}
	for _, disk := range disks {
		from := drivers.DiskSource{VM: source.ID, Ref: *source.Ref, Volume: drivers.BootDisk}
		if i := slices.IndexFunc(source.Volumes, func(v hcp.Volume) bool { return v.Name == disk.Name && !v.IsBorrowed() }); i >= 0 {
			from.Volume = string(source.Volumes[i].ID)
			ctx = withCopied(ctx, source.Volumes[i])
		}
		switch task, err := cloner.CloneDisk(ctx, in.Token, *in.VM.Ref, string(disk.ID), from); {
		case isNotStopped(err):
			return sourceChanged(err)
		case err != nil:
			return saga.Fail(err)
		case task.Done && task.Note == drivers.NoteAlreadyThere:
		case max(in.Step.TaskCount, in.Round) >= maxCloneCalls*len(disks), task.Done && isLastRound(in):
			return never(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but a disk was not copied")
		case task.Done:
			return saga.Repeat(pause(in.Round))
		default:
			return journal(task.Ref, aimCopied(disk), time.Time{})
		}
	}
	return saga.Finish("")
}

// withCopied lets the driver recognize a volume of the source that is not stored under the source's ID.
func withCopied(ctx context.Context, v hcp.Volume) context.Context {
	if v.CopyID == "" {
		return ctx
	}
	records, _ := drivers.VolumeRecords(ctx)
	copied := drivers.VolumeRecord{Name: string(v.ID), Storage: v.Storage, Home: v.CopyID}
	return drivers.WithVolumeRecords(ctx, append(slices.Clip(records), copied))
}

// maxCloneCalls is more calls than any driver needs to copy one disk.
const maxCloneCalls = 16

func aimCopied(disk hcp.Volume) hcp.Aim { return "copied:" + hcp.Aim(disk.ID) }

// followCopy polls the task of one disk, and drops it when it has ended or is lost.
func followCopy(ctx context.Context, in saga.Input, disks []hcp.Volume) saga.Result {
	switch status, err := in.Driver.Poll(ctx, *in.Step.Task); {
	case err != nil:
		return saga.Fail(err)
	case status.State == drivers.TaskFailed:
		return failedTask(status)
	case status.State == drivers.TaskRunning:
		at := max(slices.IndexFunc(disks, func(d hcp.Volume) bool { return aimCopied(d) == in.Step.Task.Aim }), 0)
		res := saga.Repeat(pause(in.Round))
		res.Progress = (100*totalGiB(disks[:at]) + status.Progress*disks[at].SizeGiB) / max(totalGiB(disks), 1)
		res.Moved = int64(status.Progress) // Hypervisors report nothing finer than a percent of one disk.
		return res
	}
	return saga.Result{Outcome: saga.Journal}
}

// awaitClonedDisk lets a copy end before the clone is deleted and its source released.
func awaitClonedDisk(ctx context.Context, in saga.Input) saga.Result {
	if res, isOver := otherTaskOver(ctx, in, hcp.AimOff); !isOver {
		return res
	}
	return forceOff(ctx, in)
}

// discardClonedVolumes runs once the clone itself is gone.
func discardClonedVolumes(ctx context.Context, in saga.Input) saga.Result {
	if !hasCreatedVolumes(in.Job) {
		return saga.Finish("")
	}
	in.Job.Params.DropVolumes = true
	return leaveVolumes(ctx, in)
}

func hasCreatedVolumes(j hcp.Job) bool {
	return !slices.ContainsFunc(j.Steps, func(s hcp.Step) bool { return s.Name == "create_volumes" && s.Attempts == 0 })
}
