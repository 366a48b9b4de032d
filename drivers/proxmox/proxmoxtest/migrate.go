package proxmoxtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// localDisk is a volume on local storage that a configuration or a snapshot refers to.
type localDisk struct {
	*volume
	key       string // empty if only snapshots refer to it
	isCDROM   bool
	snapshots map[string]int
}

func (s *Server) localDisks(m *machine) (list []*localDisk) {
	add := func(config map[string]string, snapshot string) {
		for _, key := range slices.Sorted(maps.Keys(config)) {
			d := parseDrive(config[key])
			v := s.volume(d.volid, m.node)
			if !diskKey.MatchString(key) || v == nil || v.node == "" {
				continue
			}
			i := slices.IndexFunc(list, func(l *localDisk) bool { return l.volume == v })
			if i < 0 {
				i, list = len(list), append(list, &localDisk{volume: v, isCDROM: d.isCDROM(), snapshots: map[string]int{}})
			}
			if snapshot == "" {
				list[i].key = key
			} else {
				list[i].snapshots[snapshot] = 1
			}
		}
	}
	add(m.config, "")
	for _, sn := range m.snapshots {
		add(sn.config, sn.name)
	}
	return list
}

// storagesOf returns the storages of the VM's drives.
func (s *Server) storagesOf(m *machine) (list []*storage) {
	for _, key := range slices.Sorted(maps.Keys(m.config)) {
		name, _, _ := strings.Cut(parseDrive(m.config[key]).volid, ":")
		if st := s.storages[name]; st != nil && diskKey.MatchString(key) && !slices.Contains(list, st) {
			list = append(list, st)
		}
	}
	return list
}

func (m *machine) localResources() []string {
	return slices.DeleteFunc(append([]string{}, slices.Sorted(maps.Keys(m.config))...), func(key string) bool {
		return !slices.Contains([]string{"hostpci", "usb", "parallel", "ivshmem"}, strings.TrimRight(key, "0123456789"))
	})
}

// migratable follows migrate_vm_precondition, which does not check that a node is up.
func migratable(c *call) (any, error) {
	m, err := c.theMachine()
	if err != nil {
		return nil, err
	}
	allowed, notAllowed, disks := []string{}, map[string]map[string][]any{}, []map[string]any{}
	for _, n := range c.names {
		if n == m.node {
			continue
		}
		notAllowed[n] = map[string][]any{}
		if m.haNode != "" && m.haNode != n {
			notAllowed[n]["blocking-ha-resources"] = []any{map[string]string{"sid": "vm:" + itoa(m.id), "cause": "node-affinity"}}
		}
		for _, st := range c.storagesOf(m) {
			if !st.isOn(n) {
				notAllowed[n]["unavailable_storages"] = append(notAllowed[n]["unavailable_storages"], st.name)
			}
		}
		if len(notAllowed[n]) == 0 {
			allowed = append(allowed, n)
		}
	}
	for _, d := range c.localDisks(m) {
		entry := map[string]any{"volid": d.id(), "size": d.bytes, "cdrom": bit(d.isCDROM), "is_unused": bit(strings.HasPrefix(d.key, "unused"))}
		if d.key != "" {
			entry["drivename"] = d.key
		}
		if len(d.snapshots) > 0 {
			entry["referenced_in_snapshot"] = d.snapshots
		}
		disks = append(disks, entry)
	}
	return map[string]any{"running": bit(m.isRunning), "allowed_nodes": allowed, "not_allowed_nodes": notAllowed, "local_disks": disks,
		"local_resources": m.localResources(), "mapped-resources": []string{}}, m.locked()
}

// migrate moves a machine; its old node answers as if there had never been one.
func migrate(c *call) (any, error) {
	if err := c.only("target", "online", "with-local-disks"); err != nil {
		return nil, err
	}
	target := c.args["target"]
	m, err := c.theMachine()
	switch {
	case err != nil:
		return nil, err
	case target == m.node:
		return nil, invalid("target", "target is local node.")
	case c.nodes[target] == nil:
		return nil, died("no such cluster node '%s'", target)
	case m.locked() != nil:
		return nil, m.locked()
	case m.isRunning && c.args["online"] != "1":
		return nil, died("can't migrate running VM without --online")
	case m.isRunning && slices.Contains(c.replicated, m.id) && target != c.replica():
		return nil, died("Cannot live-migrate replicated VM to node '%s' - not a replication target. Use 'force' to override.", target)
	}
	for _, st := range c.storagesOf(m) {
		if !st.isOn(target) {
			return nil, st.activate(target)
		}
	}
	if !m.isHA {
		return c.forkMigration(m, target)
	}
	// The HA manager makes the request again as root (PVE/HA/Resources/PVEVM.pm). Faults strike that task.
	manager := c.asRoot(m.node, map[string]string{"with-local-disks": "1"})
	manager.strike, c.strike = c.strike, strike{}
	return c.fork("hamigrate", c.args["vmid"], m.id, func(t *task) error {
		t.lines = append(t.lines, fmt.Sprintf("Requesting HA migration for VM %d to node %s", m.id, target))
		c.goes(func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.pause(c.timings.Task) && !m.haHolds {
				_, _ = manager.forkMigration(m, target) // It fails only if the server is closing.
			}
		})
		return nil
	})
}

func (c *call) forkMigration(m *machine, target string) (any, error) {
	return c.fork("qmigrate", itoa(m.id), m.id, func(t *task) error {
		log := func(format string, args ...any) {
			t.lines = append(t.lines, c.now().Format("2006-01-02 15:04:05 ")+fmt.Sprintf(format, args...))
		}
		err := c.withLock(m.id, func() error { return c.transfer(t, m, target, log) })
		if t.isKilled {
			m.config["lock"] = "migrate"
			return errors.New("unexpected status")
		}
		if err != nil {
			log("ERROR: migration aborted (duration 00:00:00): %s", textOf(err))
			return died("migration aborted")
		}
		log("migration finished successfully (duration 00:00:00)")
		return nil
	})
}

// transfer follows QemuMigrate.pm. A task that a fault holds up has copied half of everything.
func (c *call) transfer(t *task, m *machine, target string, log func(string, ...any)) error {
	switch {
	case m.locked() != nil:
		return m.locked()
	case len(m.localResources()) > 0:
		return died("can't migrate VM which uses local devices: %s", strings.Join(m.localResources(), ", "))
	case c.nodes[target].isDown:
		return died("Can't connect to destination address using public key")
	}
	disks := c.localDisks(m)
	for _, d := range disks {
		if why := c.immovable(m, d); why != "" {
			log("can't migrate local disk '%s': %s", d.id(), why)
			return died("Problem found while scanning volumes - can't migrate VM - check log")
		}
		if d.parent != "" {
			return died("Problem found while scanning volumes - can't migrate '%s' as it's a clone of '%s'", d.id(), d.parent)
		}
		if c.storages[d.storage].isChain && d.format == "qcow2" && (!m.isRunning || d.key == "tpmstate0" || strings.HasPrefix(d.key, "unused")) {
			return died("storage migration for '%s' to storage '%s' failed", d.id(), d.storage)
		}
		if err := c.storages[d.storage].activate(target); err != nil {
			return err
		}
	}
	m.config["lock"] = "migrate"
	defer delete(m.config, "lock")
	for _, d := range disks {
		if d.isCDROM {
			continue
		}
		if log("found local disk '%s' (attached)", d.id()); m.isRunning {
			t.lines = append(t.lines, fmt.Sprintf("mirror-%s: transferred %d.0 MiB of %d.0 MiB (50.00%%) in 1s", d.key, d.bytes>>21, d.bytes>>20))
		} else {
			log("%d bytes (%d MB, %d MiB) copied, 1 s, 1.0 GB/s", d.bytes/2, d.bytes/2e6, d.bytes>>21)
		}
	}
	if m.isRunning {
		log("migration active, transferred %d.0 MiB of %d.0 MiB VM-state, 1.0 GiB/s", m.memory()/2, m.memory())
	}
	if err := c.toil(t); err != nil && m.isRunning && !t.isStopped { // Only the target's own line has the cause.
		log("[%s] %s", target, textOf(err))
		return died("online migrate failure - remote command failed with exit code 255")
	} else if err != nil {
		for _, d := range disks { // cleanup_remotedisks frees only the copies that the target has already reported.
			if m.leavesCopies && !d.isCDROM {
				c.addVolume(d.storage, target, m.id, "disk", d.bytes)
			}
		}
		return err
	}
	if c.nodes[target].isDown {
		return died("tunnel replied 'ERR' to command 'resume %d'", m.id)
	}
	c.move(m, target)
	return nil
}

// killTask returns the verb that sends SIGKILL to the VM's task of a kind.
func killTask(kind string) func(*Server, simapi.OOBRequest, *machine) *simapi.Error {
	return func(s *Server, _ simapi.OOBRequest, m *machine) *simapi.Error {
		for t := range s.active {
			if t.kind == kind && t.vmid == m.id && !t.isStopped {
				t.isStopped, t.isKilled = true, true
				close(t.stop)
				return nil
			}
		}
		return bad("VM %d has no %s task", m.id, kind)
	}
}

// immovable says why scan_local_volumes refuses the disk.
func (c *call) immovable(m *machine, d *localDisk) string {
	switch {
	case d.isCDROM && strings.Contains(d.name, "-cloudinit"):
	case d.isCDROM:
		return "local cdrom image"
	case d.vmid != m.id:
		return fmt.Sprintf("owned by other VM (owner = VM %d)", d.vmid)
	case len(d.snapshots) > 0 && m.isRunning && !slices.Contains(c.replicated, m.id):
		return "online storage migration not possible if non-replicated snapshot exists"
	case len(d.snapshots) > 0 && (strings.HasPrefix(c.storages[d.storage].kind, "lvm") || c.storages[d.storage].isChain):
		return "non-migratable snapshot exists"
	case m.isRunning && c.args["with-local-disks"] != "1" && !strings.HasPrefix(d.key, "unused"):
		return "can't live migrate attached local disks without with-local-disks option"
	}
	return ""
}
