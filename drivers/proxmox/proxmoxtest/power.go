package proxmoxtest

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// theirs finds the machine of a worker: gone meanwhile is a text of its own.
func (c *call) theirs(text string) (*machine, error) {
	m := c.machines[c.vmid()]
	if m == nil || m.node != c.node() {
		if text == "" {
			return nil, c.noConfig(c.vmid())
		}
		return nil, died(text, c.vmid(), c.node())
	}
	return m, nil
}

const notFound = "unable to find configuration file for VM %d on node '%s'"

func (c *call) skipsLock() error {
	if c.args["skiplock"] != "" && !c.who.isRoot() {
		return invalid("skiplock", "Only root may use this option.")
	}
	return nil
}

// startVM answers before anything is looked at: all trouble is in the task.
func startVM(c *call) (any, error) {
	if err := c.only("skiplock", "timeout"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	kind := "qmstart"
	if m := c.machines[c.vmid()]; m != nil && m.isHA {
		kind = "hastart"
		m.requestHA("started")
	}
	return c.fork(kind, c.args["vmid"], c.vmid(), func(t *task) error {
		return c.withLock(c.vmid(), func() error {
			m, err := c.theirs("")
			if err != nil {
				return err
			}
			if err := m.locked(); err != nil && m.config["lock"] != "suspended" && c.args["skiplock"] != "1" {
				return err
			}
			switch {
			case m.isTemplate():
				return died("you can't start a vm if it's a template")
			case m.isRunning:
				return died("VM %d already running", m.id)
			}
			if err := c.toil(t); err != nil {
				return err
			}
			if err := c.checkStart(m); err != nil {
				return err
			}
			if err := c.checkBridges(m); err != nil {
				return err
			}
			c.boot(m)
			return nil
		})
	})
}

// boot powers a machine on: what was pending counts from now on.
func (s *Server) boot(m *machine) {
	m.applyPending()
	m.seed = m.cloudInit()
	delete(m.config, "lock")
	delete(m.config, "vmstate")
	s.lastPID++
	m.isRunning, m.isPaused, m.started, m.pid = true, false, s.now(), 1000+s.lastPID
	m.agentAt = m.started.Add(s.timings.Boot)
	m.boots++
}

func (s *Server) halt(m *machine) {
	s.hangUpOn(m.id)
	m.isRunning, m.isPaused, m.hasIOError, m.pid = false, false, false, 0
	m.unplugged = nil
	m.applyPending()
}

// stopVM pulls the plug; a machine that is off is no error.
func stopVM(c *call) (any, error) {
	if err := c.only("skiplock", "timeout", "keepActive", "overrule-shutdown"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	if c.args["keepActive"] != "" && !c.who.isRoot() {
		return nil, invalid("keepActive", "Only root may use this option.")
	}
	kind := "qmstop"
	if m := c.machines[c.vmid()]; m != nil && m.isHA {
		if kind = "hastop"; c.args["overrule-shutdown"] == "1" {
			return nil, invalid("overrule-shutdown", "Not applicable for HA resources.")
		}
		m.requestHA("stopped")
	}
	return c.fork(kind, c.args["vmid"], c.vmid(), func(t *task) error {
		if c.args["overrule-shutdown"] == "1" {
			c.endShutdowns()
		}
		return c.withLock(c.vmid(), func() error {
			m, err := c.theirs(notFound)
			if err != nil {
				return err
			}
			if !m.isRunning {
				return nil
			}
			if err := m.locked(); err != nil && c.args["skiplock"] != "1" {
				return err
			}
			if err := c.toil(t); err != nil {
				return err
			}
			c.halt(m)
			return nil
		})
	})
}

// endShutdowns ends those of the machine that the caller may see.
func (c *call) endShutdowns() {
	for t := range c.active {
		if t.kind == "qmshutdown" && t.vmid == c.vmid() && !t.isStopped && c.seesTask(t) {
			t.isStopped = true
			close(t.stop)
		}
	}
}

// shutdownVM asks the guest, and holds the lock of the config while it waits.
func shutdownVM(c *call) (any, error) {
	if err := c.only("skiplock", "timeout", "forceStop", "keepActive"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	if m := c.machines[c.vmid()]; m != nil && m.isPaused && c.args["forceStop"] != "1" {
		return nil, died("VM is paused - cannot shutdown")
	}
	if m := c.machines[c.vmid()]; m != nil && m.isHA {
		m.requestHA("stopped")
		// The HA manager makes the request again as root, always with forceStop (PVE/HA/Resources/PVEVM.pm).
		manager := c.asRoot(m.node, map[string]string{"vmid": c.args["vmid"], "timeout": c.args["timeout"], "forceStop": "1"})
		return c.fork("hastop", c.args["vmid"], m.id, func(t *task) error {
			if err := c.toil(t); err != nil {
				return err
			}
			_, err := manager.forkShutdown()
			return err
		})
	}
	return c.forkShutdown()
}

func (c *call) forkShutdown() (any, error) {
	return c.fork("qmshutdown", c.args["vmid"], c.vmid(), func(t *task) error {
		return c.withLock(c.vmid(), func() error {
			m, err := c.theirs(notFound)
			if err != nil {
				return err
			}
			if err := m.locked(); err != nil {
				return err
			}
			if err := c.toil(t); err != nil {
				return err
			}
			return c.askGuest(t, m)
		})
	})
}

// askGuest waits for the guest to go down. One that is deaf, or has not booted
// yet, does not.
func (c *call) askGuest(t *task, m *machine) error {
	if !m.isRunning {
		return nil
	}
	patience := c.timings.Powerdown
	if text := c.args["timeout"]; text != "" {
		patience = time.Duration(number(text)) * time.Second
	}
	needs := m.agentAt.Sub(c.now()) + c.timings.Shutdown
	if m.isDeaf || needs > patience {
		if err := c.spend(t, patience); err != nil {
			return err
		}
		if c.args["forceStop"] == "1" {
			t.lines = append(t.lines, "VM still running - terminating now with SIGTERM")
			c.halt(m)
			return nil
		}
		return died("VM quit/powerdown failed - got timeout")
	}
	if err := c.spend(t, needs); err != nil {
		return err
	}
	c.halt(m)
	return nil
}

// rebootVM is a shutdown and a start; it applies what is pending.
func rebootVM(c *call) (any, error) {
	if err := c.only("timeout"); err != nil {
		return nil, err
	}
	m, err := c.theMachine()
	if err != nil {
		return nil, err
	}
	switch {
	case m.isPaused:
		return nil, died("VM is paused - cannot shutdown")
	case !m.isRunning:
		return nil, died("VM %d not running", m.id)
	}
	return c.fork("qmreboot", c.args["vmid"], m.id, func(t *task) error {
		return c.withLock(m.id, func() error {
			if err := c.toil(t); err != nil {
				return err
			}
			if err := c.askGuest(t, m); err != nil {
				return err
			}
			c.boot(m)
			return nil
		})
	})
}

// resetVM pushes the button; nothing pending is applied.
func resetVM(c *call) (any, error) {
	if err := c.only("skiplock"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	return c.onRunning("qmreset", func(m *machine) error {
		m.agentAt = c.now().Add(c.timings.Boot)
		m.boots++
		return nil
	})
}

// suspendVM pauses, or writes the memory to disk and ends the process.
func suspendVM(c *call) (any, error) {
	if err := c.only("skiplock", "todisk", "statestorage"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	if c.args["todisk"] != "1" {
		return c.onRunning("qmpause", func(m *machine) error { m.isPaused = true; return nil })
	}
	if err := c.may("/vms/"+c.args["vmid"], "VM.Config.Disk"); err != nil {
		return nil, err
	}
	return c.onRunning("qmsuspend", func(m *machine) error {
		if m.isHA {
			return died("Cannot suspend HA managed VM to disk")
		}
		if m.failsToSave { // RunState.pm keeps the lock after any failed save.
			m.config["lock"] = "suspending"
			return died("unable to save VM state and RAM - Error while writing VM state: No space left on device")
		}
		c.hangUpOn(m.id)
		m.isRunning, m.isPaused, m.pid = false, false, 0
		m.config["lock"], m.config["vmstate"] = "suspended", fmt.Sprintf("%s:%d/vm-%[2]d-state-suspend.raw", c.Storage, m.id)
		return nil
	})
}

// resumeVM lets a paused machine run on, and starts one that is suspended to disk.
func resumeVM(c *call) (any, error) {
	if err := c.only("skiplock"); err != nil {
		return nil, err
	}
	if err := c.skipsLock(); err != nil {
		return nil, err
	}
	m := c.machines[c.vmid()]
	if m == nil || m.node != c.node() || m.config["lock"] != "suspended" {
		return c.onRunning("qmresume", func(m *machine) error { m.isPaused, m.hasIOError = false, false; return nil })
	}
	return c.fork("qmresume", c.args["vmid"], m.id, func(t *task) error {
		return c.withLock(m.id, func() error {
			if err := c.toil(t); err != nil {
				return err
			}
			boots := m.boots
			c.boot(m)
			m.boots, m.agentAt = boots, c.now()
			return nil
		})
	})
}

// onRunning is a worker for a machine that must run.
func (c *call) onRunning(kind string, f func(*machine) error) (any, error) {
	m := c.machines[c.vmid()]
	if m == nil || m.node != c.node() {
		return nil, died(notFound, c.vmid(), c.node())
	}
	if !m.isRunning {
		return nil, died("VM %d not running", m.id)
	}
	return c.fork(kind, c.args["vmid"], m.id, func(t *task) error {
		return c.withLock(m.id, func() error {
			if err := m.locked(); err != nil {
				return err
			}
			if err := c.toil(t); err != nil {
				return err
			}
			return f(m)
		})
	})
}

// status is what status/current says, and the lists a part of it.
func (s *Server) status(m *machine) map[string]any {
	a := map[string]any{"vmid": m.id, "name": cmp.Or(m.config["name"], fmt.Sprintf("VM %d", m.id)), "status": "stopped", "qmpstatus": "stopped",
		"cpus": m.cpus(), "maxmem": int64(m.memory()) << 20, "maxdisk": int64(0), "mem": 0, "disk": 0, "cpu": 0, "uptime": 0,
		"netin": 0, "netout": 0, "diskread": 0, "diskwrite": 0}
	if v := s.volume(parseDrive(m.config[m.bootDisk()]).volid, m.node); v != nil {
		a["maxdisk"] = v.bytes
	}
	for _, key := range []string{"tags", "lock"} {
		if v := m.config[key]; v != "" {
			a[key] = v
		}
	}
	if m.isTemplate() {
		a["template"] = 1
	}
	if m.isRunning {
		uptime := int64(s.now().Sub(m.started).Seconds()) + 1
		a["status"], a["qmpstatus"], a["pid"], a["uptime"] = "running", "running", m.pid, uptime
		addUsage(a, m, uptime)
		if m.isPaused {
			a["qmpstatus"] = "paused"
		}
		if m.hasIOError {
			a["qmpstatus"] = "io-error"
		}
	}
	return a
}

func (m *machine) cpus() int {
	return cmp.Or(number(m.config["vcpus"]), m.maxCPUs())
}

func (m *machine) maxCPUs() int {
	return number(cmp.Or(m.config["cores"], "1")) * number(cmp.Or(m.config["sockets"], "1"))
}

func (m *machine) memory() int {
	return number(strings.TrimPrefix(cmp.Or(m.config["memory"], "512"), "current="))
}

func currentStatus(c *call) (any, error) {
	m, err := c.theMachine()
	if err != nil {
		return nil, err
	}
	a := c.status(m)
	a["ha"] = map[string]any{"managed": 0}
	if m.isHA {
		a["ha"] = map[string]any{"managed": 1, "state": m.managerState(), "group": nil}
	}
	if m.config["agent"] != "" {
		a["agent"] = 1
	}
	if m.isRunning {
		a["running-qemu"], a["running-machine"] = "10.0.13", "pc-i440fx-10.0+pve0"
	}
	return a, nil
}
