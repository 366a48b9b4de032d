package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// installation marks the temporary VMs as those of another installation, so HCP never takes them for its own.
const installation = "verify"

const (
	pollEvery = 200 * time.Millisecond
	// patience is how long a hypervisor may be busy, or take to show what it has reported as done.
	patience = 2 * time.Minute
)

// lab is the state of a run. Only the run's goroutine uses it.
type lab struct {
	*Run
	info   hcp.ClusterInfo
	sample drivers.Observation
	calls  int

	main, second *machine
	loose        [2]*volume // an independent volume, and a copy
	// mayHaveWritten is set before the first change.
	mayHaveWritten bool
	// isReady says that main is stopped, with its volume attached, and that both have their patterns.
	isReady bool
	// broken says why no further check can run, and failed has the capabilities that later checks do without.
	broken string
	failed []hcp.Capability

	// These are of the running check.
	note   string
	moved  int64
	moving time.Duration
}

// machine is a temporary VM with a volume.
type machine struct {
	id     hcp.VMID
	ref    hcp.ProviderRef
	spec   drivers.Spec
	volume *volume
	// patterns has the disks that hold a pattern, by their names.
	patterns map[string]pattern
}

type volume struct {
	name    string
	home    hcp.VMID
	storage string // empty until it is known to exist
}

func (v *volume) record() drivers.VolumeRecord {
	return drivers.VolumeRecord{Name: v.name, Home: v.home, Storage: v.storage, IsNew: v.storage == ""}
}

func newLab(r *Run) *lab {
	digits := func(n int) string { return fmt.Sprintf("%s%02x", r.Job[len(r.Job)-32:len(r.Job)-2], n) }
	// A VM's own volume has another ID than its home. An independent one has the same.
	newVolume := func(n, home int) *volume {
		return &volume{name: "vol_" + digits(n), home: hcp.VMID("vm_" + digits(home))}
	}
	l := &lab{Run: r, mayHaveWritten: r.IsRepeat, loose: [2]*volume{newVolume(5, 5), newVolume(6, 6)}}
	l.main = &machine{id: hcp.VMID("vm_" + digits(1)), volume: newVolume(3, 1)}
	l.second = &machine{id: hcp.VMID("vm_" + digits(2)), volume: newVolume(4, 2)}
	return l
}

// capable returns the interface behind a capability that the cluster reports, unless its check has failed.
func capable[T any](l *lab, c hcp.Capability) (T, bool) {
	d, is := drivers.As[T](l.Driver)
	return d, is && l.has(c)
}

func (l *lab) has(c hcp.Capability) bool {
	return l.info.Capabilities.Has(c) && !slices.Contains(l.failed, c)
}

// lacks says why the cluster does not have a capability.
func (l *lab) lacks(c hcp.Capability) error {
	switch {
	case l.info.Capabilities == nil:
		return skipped(l.broken)
	case slices.Contains(l.failed, c):
		return skipped(fmt.Sprintf("the check %s failed", c))
	}
	return skipped(fmt.Sprintf("the cluster lacks %s: %s", c, cmp.Or(l.info.Capabilities[c].Reason, "the driver does not support it")))
}

func (l *lab) token(id hcp.VMID) drivers.Token {
	l.calls++
	return drivers.Token{VM: id, Job: l.Job, Step: "verify", Attempt: l.calls}
}

// about tells the driver what HCP would have recorded about a machine.
func (l *lab) about(ctx context.Context, m *machine) context.Context {
	record := m.volume.record()
	record.Home = ""
	return drivers.WithVolumeRecords(drivers.WithCopy(ctx, drivers.Copy{Pool: l.Pool}), []drivers.VolumeRecord{record})
}

func (l *lab) sleep(ctx context.Context, d time.Duration) error {
	over := make(chan struct{})
	defer l.Clock.AfterFunc(d, func() { close(over) })()
	select {
	case <-over:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// errNotYet makes await try again.
type errNotYet struct{ error }

func notYet(format string, args ...any) error { return errNotYet{fmt.Errorf(format, args...)} }

// await repeats try for a while, as long as that returns notYet or finds the hypervisor busy.
func (l *lab) await(ctx context.Context, try func() error) error {
	for end := l.Clock.Mono() + patience; ; {
		err := try()
		_, isPending := errors.AsType[errNotYet](err)
		if err == nil || !isPending && hcp.AsError(err).Reason != "busy" || l.Clock.Mono() > end {
			return err
		}
		if l.sleep(ctx, pollEvery) != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

type call = func(drivers.Token) (drivers.Task, error)

// do makes a call for a VM, and waits for its task.
func (l *lab) do(ctx context.Context, id hcp.VMID, ask call) error {
	return l.until(ctx, id, "", ask)
}

// until repeats a call, and waits for its tasks, until it returns the note. Without a note, once is enough.
func (l *lab) until(ctx context.Context, id hcp.VMID, note string, ask call) error {
	for range 50 {
		var task drivers.Task
		err := l.await(ctx, func() (err error) {
			if task, err = ask(l.token(id)); err != nil || task.Done {
				return err
			}
			return l.finish(ctx, task.Ref)
		})
		if err != nil || note == "" || task.Done && task.Note == note {
			return err
		}
		if err := l.sleep(ctx, pollEvery); err != nil {
			return err
		}
	}
	return errors.New("the hypervisor keeps reporting success, but the change does not take effect")
}

func (l *lab) finish(ctx context.Context, task hcp.TaskRef) error {
	for {
		switch status, err := l.Driver.Poll(ctx, task); {
		case err != nil:
			return err
		case status.State == drivers.TaskDone:
			return nil
		case status.State == drivers.TaskFailed && status.Err != nil:
			return status.Err
		case status.State != drivers.TaskRunning:
			return fmt.Errorf("the task %s is %s", task.ID, status.State)
		}
		if err := l.sleep(ctx, pollEvery); err != nil {
			return fmt.Errorf("the task %s is still running: %w", task.ID, err)
		}
	}
}
