package proxmoxtest

import (
	"cmp"
	"maps"
	"strings"
)

// addHA hands a machine to the cluster's own manager: it must be purged to be removed.
func addHA(c *call) (any, error) {
	m := c.machines[number(strings.TrimPrefix(c.args["sid"], "vm:"))]
	if m == nil {
		return nil, died("cannot add resource '%s': no such VM", c.args["sid"])
	}
	if m.hasHAResource() {
		return nil, died("create resource failed: resource ID '%s' already defined", c.args["sid"])
	}
	return nil, c.configureHA(m)
}

// deleteHA leaves the VM's power as it is. The fake lacks the parameter purge, like Proxmox VE 8.
func deleteHA(c *call) (any, error) {
	if err := c.only("sid"); err != nil {
		return nil, err
	}
	m, err := c.theHAResource()
	if err != nil {
		return nil, died("cannot delete service '%s', not HA managed!", c.args["sid"])
	}
	m.isHA, m.haResource, m.hasHAError = false, nil, false
	return nil, nil
}

// allowHA gives the user and its token the privilege that changes HA resources.
func (s *Server) allowHA() {
	s.roles["HCPHA"] = []string{"Sys.Console"}
	s.acl = append(s.acl, grant{"/", s.User, "HCPHA", false}, grant{"/", s.User + "!hcp", "HCPHA", false})
}

// requestHA records the state that a start or a stop asks the HA manager for.
func (m *machine) requestHA(state string) {
	if m.haResource != nil {
		m.haResource["state"] = state
	}
}

func updateHA(c *call) (any, error) {
	m, err := c.theHAResource()
	if err != nil {
		return nil, err
	}
	return nil, c.configureHA(m)
}

// configureHA changes only the given settings. An ignored resource does not count as managed.
func (c *call) configureHA(m *machine) error {
	if err := c.only("sid", "state", "comment", "max_restart", "max_relocate"); err != nil {
		return err
	}
	if m.haResource == nil {
		m.haResource = map[string]string{}
	}
	maps.Copy(m.haResource, c.args)
	m.isHA = m.haState() != "ignored"
	switch state := c.args["state"]; { // The HA manager enforces the requested state.
	case state == "started" && !m.isRunning:
		c.boot(m)
	case state == "stopped" && m.isRunning:
		c.halt(m)
	}
	return nil
}

func (m *machine) haState() string { return cmp.Or(m.haResource["state"], "started") }

// managerState is the state in the HA manager's status. The configuration of the resource has only the requested one.
func (m *machine) managerState() string {
	if m.hasHAError {
		return "error"
	}
	return m.haState()
}

func (m *machine) hasHAResource() bool { return m != nil && (m.isHA || m.haResource != nil) }

func (m *machine) showHA() map[string]string {
	shown := map[string]string{}
	maps.Copy(shown, m.haResource)
	shown["sid"], shown["type"], shown["state"] = "vm:"+itoa(m.id), "vm", m.haState()
	return shown
}

func (c *call) theHAResource() (*machine, error) {
	m := c.machines[number(strings.TrimPrefix(c.args["sid"], "vm:"))]
	if !m.hasHAResource() {
		return nil, died("no such resource '%s'", c.args["sid"])
	}
	return m, nil
}

func readHA(c *call) (any, error) {
	m, err := c.theHAResource()
	if err != nil {
		return nil, err
	}
	return m.showHA(), nil
}

func listHA(c *call) (any, error) {
	list := []map[string]string{}
	for _, id := range sortedKeys(c.machines) {
		if m := c.machines[id]; m.hasHAResource() {
			list = append(list, m.showHA())
		}
	}
	return list, nil
}

// PinHA adds a node-affinity rule for the node that a VM is on. With the default failback, it blocks every migration,
// even if it is not strict.
func (s *Server) PinHA(vmid int, isStrict bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.machines[vmid]
	m.haNode, m.isHANodeStrict = m.node, isStrict
}

func listHARules(c *call) (any, error) {
	list := []map[string]any{}
	for _, id := range sortedKeys(c.machines) {
		m, sid := c.machines[id], "vm:"+itoa(id)
		if m.haNode != "" && cmp.Or(c.args["resource"], sid) == sid && c.args["type"] != "resource-affinity" {
			list = append(list, map[string]any{"rule": "pin-" + itoa(id), "type": "node-affinity", "affinity": "positive",
				"resources": sid, "nodes": m.haNode, "strict": bit(m.isHANodeStrict)})
		}
	}
	return list, nil
}

// RecoverHA does what the HA manager does once it has fenced a VM's node. It does not check the target first, so it may
// fail to start the VM there, and then sets the state error.
func (s *Server) RecoverHA(vmid int, target string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.machines[vmid]
	s.halt(m)
	s.move(m, target)
	err := s.checkBridges(m)
	m.hasHAError = err != nil
	if err == nil {
		s.boot(m)
	}
	manager := s.asRoot(target, map[string]string{})
	s.end(manager.begin("qmstart", itoa(vmid), vmid), err)
}
