package libvirt

import (
	"context"
	"slices"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The guest controls its agent, so every use of it is best effort and bounded.
const (
	// agentTimeout is how long libvirtd waits for an agent. By default it waits forever, and each hung
	// agent would keep one of its worker threads.
	agentTimeout = time.Minute
	// agentPatience is how long a job waits for an agent.
	agentPatience = 5 * time.Second
	// agentCalls is how many background calls to agents a host has in flight. The other slots of the agent
	// connection stay free for jobs.
	agentCalls = 2

	clockTries = 6
)

// callAgent runs one agent command on the host's agent connection.
func callAgent[T any](ctx context.Context, p *place, within time.Duration, f func(*golibvirt.Libvirt) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return on(ctx, p.host.agent, func(lv *golibvirt.Libvirt) (T, error) {
		// The command still works if this is denied, and it reports a lost connection itself.
		_, _ = lv.DomainAgentSetResponseTimeout(p.dom, int32(agentTimeout/time.Second), 0)
		return f(lv)
	})
}

// callAgentInBackground waits for one of the host's background slots, and keeps it until libvirtd has
// given up on the agent. It ends when the driver closes.
func callAgentInBackground[T any](d *Driver, p *place, f func(*golibvirt.Libvirt) (T, error)) (result T, err error) {
	select {
	case p.host.agents.slots <- struct{}{}:
		defer func() { <-p.host.agents.slots }()
		return callAgent(d.done, p, agentTimeout+agentPatience, f)
	case <-d.done.Done():
		return result, d.done.Err()
	}
}

// syncClock sets the clock of a guest whose time stood still. It returns at once, and tries several
// times because the agent reconnects some time after the guest's memory was loaded.
func (d *Driver) syncClock(p *place) {
	go func() {
		var err error
		for try := range clockTries {
			_, err = callAgentInBackground(d, p, func(lv *golibvirt.Libvirt) (struct{}, error) {
				now := d.now()
				return struct{}{}, lv.DomainSetTime(p.dom, now.Unix(), uint32(now.Nanosecond()), 0)
			})
			if err == nil || isCode(err, codeNoDomain, codeArgUnsupported, codeOperationInvalid) || !waited(d.done, time.Second<<try) {
				break
			}
		}
		if err != nil {
			d.log.Debug("failed to set the guest's clock", "host", p.host.name, "machine", p.dom.Name, "error", err)
		}
	}()
}

// filesystems returns what the guest has mounted, or nothing if its agent does not tell.
func (m *machine) filesystems(ctx context.Context) []golibvirt.DomainFsinfo {
	if !m.hasAgent || m.power != hcp.PowerRunning {
		return nil
	}
	list, _ := callAgent(ctx, m.place, agentPatience, func(lv *golibvirt.Libvirt) ([]golibvirt.DomainFsinfo, error) {
		list, _, err := lv.DomainGetFsinfo(m.dom, 0)
		return list, err
	})
	return list
}

// mustBeUnmounted refuses to unplug a disk that the guest uses. Linux gives up a disk on request even
// while it is mounted, and loses what it has not written yet.
func (m *machine) mustBeUnmounted(ctx context.Context, disk block) error {
	if m.power == hcp.PowerPaused && disk.bus == "virtio" {
		return notStopped() // The request would stay pending, and take effect when the guest resumes.
	}
	for _, fs := range m.filesystems(ctx) {
		if slices.Contains(fs.DevAliases, disk.target) {
			return hcp.Errorf(hcp.CodeConflict, "not_stopped", "the volume is mounted in the guest at %.100q", fs.Mountpoint).
				WithHint("unmount it in the guest or stop the VM, then detach it again")
		}
	}
	return nil
}
