package proxmox

import (
	"context"
	"io"
	"net/url"
	"regexp"
	"strconv"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// opTaskCloneVolume is a copy over SSH. Proxmox has no task for it, so it runs in this process,
// and is lost and then repeated if the process ends.
const opTaskCloneVolume = "clone_volume"

// volumeCopies holds the latest such copy of each VM.
type volumeCopies struct {
	mu      sync.Mutex
	byVM    map[hcp.VMID]*volumeCopy
	workers sync.WaitGroup
}

type volumeCopy struct {
	target string
	cancel context.CancelFunc
	status drivers.TaskStatus
}

var convertProgress = regexp.MustCompile(`\((\d{1,3})\.\d+/100%\)`)

// copyProgress reads the output of qemu-img convert -p. It skips a percentage that is split between two writes.
type copyProgress struct {
	all *volumeCopies
	one *volumeCopy
}

func (p copyProgress) Write(out []byte) (int, error) {
	p.all.mu.Lock()
	defer p.all.mu.Unlock()
	for _, m := range convertProgress.FindAllSubmatch(out, -1) {
		n, _ := strconv.Atoi(string(m[1]))
		p.one.status.Progress = min(n, 99)
	}
	return len(out), nil
}

// cloneVolume starts the copy, or records that it has finished.
func (d *Driver) cloneVolume(ctx context.Context, m *machine, vm hcp.VMID, source, target disk) (drivers.Task, error) {
	if d.ssh == nil {
		return drivers.Task{}, errNoSSH
	}
	task := drivers.Task{Ref: hcp.TaskRef{ID: string(vm), Host: m.node, Op: opTaskCloneVolume}}
	switch last := d.copies.get(vm); {
	case last.status.State == drivers.TaskRunning:
		return task, nil
	case last.status.State == drivers.TaskDone && last.target == target.volume:
		if err := d.update(ctx, m, vm, func(c config) url.Values { return c.withCloned(target.key) }); err != nil {
			return drivers.Task{}, err
		}
		d.copies.cancel(vm)
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if err := drivers.MaySend(ctx); err != nil {
		return drivers.Task{}, err
	}
	d.copies.start(ctx, vm, target.volume, func(ctx context.Context, progress io.Writer) error {
		return d.overwriteVolume(ctx, m.node, target.volume, source.volume, progress)
	})
	return task, nil
}

// start runs a copy beyond the end of ctx.
func (c *volumeCopies) start(ctx context.Context, vm hcp.VMID, target string, run func(ctx context.Context, progress io.Writer) error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	one := &volumeCopy{target: target, cancel: cancel, status: drivers.TaskStatus{State: drivers.TaskRunning}}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byVM == nil {
		c.byVM = map[hcp.VMID]*volumeCopy{}
	}
	c.byVM[vm] = one
	c.workers.Go(func() {
		defer cancel()
		status := drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}
		if err := run(ctx, copyProgress{c, one}); err != nil {
			status = drivers.TaskStatus{State: drivers.TaskFailed, Err: classify(err, opChange)}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		one.status = status
	})
}

func (c *volumeCopies) get(vm hcp.VMID) volumeCopy {
	c.mu.Lock()
	defer c.mu.Unlock()
	if one := c.byVM[vm]; one != nil {
		return *one
	}
	return volumeCopy{status: drivers.TaskStatus{State: drivers.TaskLost}}
}

// cancel ends the VM's copy and forgets it.
func (c *volumeCopies) cancel(vm hcp.VMID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if one := c.byVM[vm]; one != nil {
		one.cancel()
		delete(c.byVM, vm)
	}
}
