package proxmoxtest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// moveDisk follows move_vm_disk in qemu-server for a move to another storage. The task holds the lock file of the
// configuration, and sets no lock in it.
func moveDisk(c *call) (any, error) {
	if err := cmp.Or(c.only("disk", "storage", "format", "delete", "digest"),
		c.may("/storage/"+c.args["storage"], "Datastore.AllocateSpace")); err != nil {
		return nil, err
	}
	if _, _, err := c.checkMove(); err != nil {
		return nil, err
	}
	return c.fork("qmmove", c.args["vmid"], c.vmid(), func(t *task) error {
		return c.withLock(c.vmid(), func() error {
			m, source, err := c.checkMove()
			if err != nil {
				return err
			}
			if err = c.copyDrive(t, m, source); t.isKilled {
				return errors.New("unexpected status")
			} else if err != nil {
				return died("storage migration failed: %s", textOf(err))
			}
			return nil
		})
	})
}

func (c *call) checkMove() (*machine, *volume, error) {
	m, err := c.theMachine()
	if err != nil {
		return nil, nil, err
	}
	if err := c.writable(m); err != nil {
		return nil, nil, err
	}
	key, st := c.args["disk"], c.storages[c.args["storage"]]
	d := parseDrive(m.config[key])
	v := c.volume(d.volid, m.node)
	isSnapshotted := slices.ContainsFunc(m.snapshots, func(s *snapshot) bool {
		return slices.Contains(c.attachedVolumes(s.config, m.node), v)
	})
	switch {
	case v == nil:
		err = died("disk '%s' does not exist", key)
	case d.isCDROM() && !strings.Contains(v.name, "cloudinit"):
		err = died("you can't move a cdrom")
	case st == nil:
		err = died("storage '%s' does not exist", c.args["storage"])
	case v.storage == st.name && cmp.Or(c.args["format"], v.format) == v.format:
		err = died("you can't move to the same storage with same format")
	case !st.isOn(m.node):
		err = st.activate(m.node)
	case !strings.Contains(st.content, "images"):
		err = invalid("storage", "storage '"+st.name+"' does not support vm images")
	case isSnapshotted && c.args["delete"] == "1":
		err = died("you can't move a disk with snapshots and delete the source")
	}
	return m, v, err
}

// copyDrive follows clone_disk. A task that a fault holds up has copied half of the disk, or is switching to the copy.
func (c *call) copyDrive(t *task, m *machine, source *volume) error {
	key, st := c.args["disk"], c.storages[c.args["storage"]]
	if err := cmp.Or(c.storages[source.storage].activate(m.node), st.activate(m.node)); err != nil {
		return err
	}
	if key == "tpmstate0" && m.isRunning {
		return died("cannot move TPM state while VM is running")
	}
	kind := "disk" // A format that the storage lacks gives way to its default.
	if strings.Contains(source.name, "cloudinit") {
		kind = "cloudinit"
	} else if cmp.Or(c.args["format"], source.format) == "raw" {
		kind = "raw"
	}
	target := c.addVolume(st.name, m.node, m.id, kind, source.bytes)
	t.lines = append(t.lines, fmt.Sprintf("create full clone of drive %s (%s)", key, source.id()))
	if kind != "cloudinit" {
		t.lines = append(t.lines, fmt.Sprintf("transferred %d.0 MiB of %d.0 MiB (50.00%%)", source.bytes>>21, source.bytes>>20))
	}
	if m.switchesDrive {
		t.lines = append(t.lines, fmt.Sprintf("mirror-%s: transferred 1.0 GiB of 1.0 GiB (100.00%%) in 2s, ready", key),
			"all 'mirror' jobs are ready", "mirror-"+key+": Completing block job...")
	}
	if err := c.toil(t); err != nil {
		if m.switchesDrive && t.isStopped && !t.isKilled {
			c.violate("task %s was stopped after the switch, and deletes the disk that the guest uses", t.upid)
		}
		if !t.isKilled {
			c.dropVolume(target)
		}
		return err
	}
	d := parseDrive(m.config[key])
	d.volid, target.data = target.id(), source.data
	d.set("format", "")
	d.set("size", sizeText(target.bytes))
	m.config[key] = d.String()
	switch {
	case kind == "cloudinit" && m.isRunning: // The copy is empty, and QEMU keeps the source open.
		m.seed = nil
		t.lines = append(t.lines, fmt.Sprintf("can't deactivate LV '%s': Logical volume in use.", source.name))
	case c.args["delete"] != "1":
		m.noteUnused([]*volume{source})
	case !m.leavesCopies:
		c.dropVolume(source)
	}
	return nil
}
