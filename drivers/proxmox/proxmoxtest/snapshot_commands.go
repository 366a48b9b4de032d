package proxmoxtest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// volumeSnapshot is the storage's snapshot of one volume.
type volumeSnapshot struct {
	data    diskData
	bytes   int64
	device  string // of the active logical volume, or of the clone on ZFS
	readers int
}

var (
	snapshotActivation = regexp.MustCompile(
		`^perl -MPVE::Storage -e PVE::Storage::(de)?activate_volumes\(PVE::Storage::config\(\), \[\$ARGV\[0\]\], \$ARGV\[1\]\) -- (\S+) (\S+)$`)
	snapshotPath = regexp.MustCompile(`^perl -MPVE::Storage -e my \$c = PVE::Storage::config\(\); ` +
		`(\$_->\{krbd\} = 0 for values %\{\$c->\{ids\}\}; )?print scalar PVE::Storage::path\(\$c, @ARGV\) -- (\S+) (\S+)$`)
	zfsClone    = regexp.MustCompile(`^zfs clone (?:-o \S+ )*(\S+)@(\S+) (\S+)$`)
	rbdSnapshot = regexp.MustCompile(`^pvesm export ([^/\s]+)@(\S+) raw\+size -$`)
	qemuImgDD   = regexp.MustCompile(`^qemu-img dd -f qcow2 -O raw (?:-U -l snapshot\.name=(\S+) )?bs=1M if=(\S+)$`)
	qmCommand   = regexp.MustCompile(`^qm (?:unlock (\d+)|guest cmd (\d+) fsfreeze-thaw)$`)
)

// executeOnSnapshot emulates the commands that reach a snapshot or recover from a failed one.
func (s *Server) executeOnSnapshot(node, text string, out io.Writer) (isKnown bool, err error) {
	if m := snapshotActivation.FindStringSubmatch(text); m != nil {
		return true, s.activateSnapshot(node, m[2], m[3], m[1] == "")
	}
	if m := zfsClone.FindStringSubmatch(text); m != nil {
		return true, s.cloneSnapshot(node, m[1], m[2], m[3])
	}
	if rbdSnapshot.MatchString(text) { // The plugin first looks for that name among the images that are not snapshots.
		return true, died("got no matching image from rbd du")
	}
	if m := snapshotPath.FindStringSubmatch(text); m != nil {
		return true, s.printRBDPath(out, node, m[2], m[3], m[1] != "")
	}
	if source, ok := strings.CutPrefix(text, "qemu-img dd -f raw -O raw bs=4M if="); ok {
		return true, s.sendRBDSnapshot(out, node, source)
	}
	if m := qemuImgDD.FindStringSubmatch(text); m != nil {
		return true, s.flatten(out, node, m[2], m[1])
	}
	if m := qmCommand.FindStringSubmatch(text); m != nil {
		return true, s.qm(node, number(m[1]+m[2]), m[1] != "")
	}
	if clone, ok := strings.CutPrefix(text, "zfs destroy "); ok {
		switch _, kept := s.snapshotAt(node, "/dev/zvol/"+clone); {
		case kept == nil:
			return true, died("cannot open '%s': dataset does not exist", clone)
		case kept.readers > 0:
			return true, died("cannot destroy '%s': dataset is busy", clone)
		default:
			kept.device = ""
			return true, nil
		}
	}
	if device, ok := strings.CutPrefix(text, "udevadm wait --timeout=60 "); ok {
		if _, kept := s.snapshotAt(node, device); kept == nil {
			return true, died("Timed out for waiting devices being initialized.")
		}
		return true, nil
	}
	if rest, ok := strings.CutPrefix(text, "dd if="); ok {
		device, _, _ := strings.Cut(rest, " ")
		if v, kept := s.snapshotAt(node, device); kept != nil {
			kept.readers++
			defer func() { kept.readers-- }()
			return true, s.sendRaw(out, *v, kept.data)
		}
	}
	return false, nil
}

// printRBDPath follows path in RBDPlugin.pm, which neither looks for the snapshot nor maps it.
func (s *Server) printRBDPath(out io.Writer, node, volid, snapshot string, ignoresKRBD bool) error {
	v, err := s.volumeOn(node, volid)
	if err != nil {
		return err
	}
	source := s.pathOf(v) + "@" + snapshot
	if st := s.storages[v.storage]; !st.isKRBD || ignoresKRBD {
		source = st.librbdPath(path.Base(v.name) + "@" + snapshot)
	}
	_, err = io.WriteString(out, source)
	return err
}

func (s *Server) sendRBDSnapshot(out io.Writer, node, source string) error {
	for _, v := range s.volumes {
		st := s.storages[v.storage]
		for name, kept := range v.kept {
			if st.kind == "rbd" && (v.node == "" || v.node == node) && source == st.librbdPath(path.Base(v.name)+"@"+name) {
				return s.sendRaw(out, *v, kept.data)
			}
		}
	}
	return died("qemu-img: Could not open '%s': No such file or directory", source)
}

func (s *Server) snapshotAt(node, device string) (*volume, *volumeSnapshot) {
	for _, v := range s.volumes {
		for _, kept := range v.kept {
			if kept.device == device && (v.node == "" || v.node == node) {
				return v, kept
			}
		}
	}
	return nil, nil
}

// activateSnapshot follows LvmThinPlugin.pm, whose snapshots are inactive until they are asked for.
func (s *Server) activateSnapshot(node, volid, snapshot string, isWanted bool) error {
	v, err := s.volumeOn(node, volid)
	if err != nil || s.storages[v.storage].kind != "lvmthin" {
		return err
	}
	device := path.Dir(s.pathOf(v)) + "/snap_" + path.Base(v.name) + "_" + snapshot
	switch kept, lv := v.kept[snapshot], strings.TrimPrefix(device, "/dev/"); {
	case kept == nil && isWanted:
		return died("no such logical volume %s", lv)
	case kept == nil:
		return died("deactivate_volume '%s' error:   Failed to find logical volume %q\nvolume deactivation failed: %s", lv, lv, volid)
	case isWanted:
		kept.device = device
	case kept.readers > 0:
		return died("deactivate_volume '%s' error:   Logical volume %s in use.\nvolume deactivation failed: %s", lv, lv, volid)
	default:
		kept.device = ""
	}
	return nil
}

func (s *Server) cloneSnapshot(node, dataset, snapshot, clone string) error {
	v, err := s.volumeAt(node, "/dev/zvol/"+dataset)
	if err != nil || v.kept[snapshot] == nil {
		return died("cannot open '%s@%s': dataset does not exist", dataset, snapshot)
	}
	if _, other := s.snapshotAt(node, "/dev/zvol/"+clone); other != nil {
		return died("cannot create '%s': dataset already exists", clone)
	}
	v.kept[snapshot].device = "/dev/zvol/" + clone
	return nil
}

// checkSnapshotDelete fails as the storage does for a snapshot that is in use.
func (s *Server) checkSnapshotDelete(v *volume, snapshot string) error {
	switch kept := v.kept[snapshot]; {
	case kept == nil:
	case kept.device != "" && s.storages[v.storage].kind == "zfspool":
		return died("zfs error: cannot destroy '%s@%s': snapshot has dependent clones", v.name, snapshot)
	case kept.readers > 0:
		return died("lvremove snapshot '%s' error:   Logical volume %s in use.", kept.device, kept.device)
	}
	return nil
}

// flatten follows qemu-img dd with the patches of pve-qemu, which add -l and make the standard output the default.
func (s *Server) flatten(out io.Writer, node, file, snapshot string) error {
	switch v, err := s.volumeAt(node, file); {
	case err != nil:
		return err
	case v.format != "qcow2":
		return died("qemu-img: Could not open '%s': Image is not in qcow2 format", file)
	case snapshot == "":
		return s.sendRaw(out, *v, v.data)
	case v.kept[snapshot] == nil || s.storages[v.storage].isChain:
		return died("qemu-img: Failed to load snapshot: Can't find snapshot")
	default:
		return s.sendRaw(out, *v, v.kept[snapshot].data)
	}
}

func (s *Server) sendRaw(out io.Writer, v volume, data diskData) error {
	v.format, v.data = "raw", data
	return s.sendUnlocked(out, v, false)
}

func (s *Server) qm(node string, vmid int, isUnlock bool) error {
	switch m := s.machines[vmid]; {
	case m == nil || m.node != node:
		return died("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", node, vmid)
	case isUnlock:
		delete(m.config, "lock")
	case !m.isRunning:
		return died("VM %d is not running", vmid)
	case m.hasNoAgent:
		return died("QEMU guest agent is not running")
	default:
		m.isFrozen = false
	}
	return nil
}

// freezeAndThaw logs what qemu-server logs about the guest agent during a snapshot without memory.
func (m *machine) freezeAndThaw(t *task, isVersion8 bool) {
	switch {
	case !m.isRunning:
		return
	case strings.Contains(m.config["agent"], "freeze-fs=0"):
		t.lines = append(t.lines, "skipping guest filesystem freeze - disabled in VM options")
		return
	case !isVersion8 && !m.hasNoAgent: // libpve-guest-common-perl 6.0.3 announces both, whatever their results.
		t.lines = append(t.lines, "freeze guest filesystem")
		defer func() { t.lines = append(t.lines, "thaw guest filesystem") }()
	}
	switch {
	case m.refusesFreeze && isVersion8: // Before 9.0.23, qemu-server ignores an error that the agent returns.
	case m.refusesFreeze:
		t.lines = append(t.lines, "unable to freeze guest fs - fsfreeze hook has failed with status 1")
	case m.failsToThaw:
		m.isFrozen = true
		t.lines = append(t.lines, fmt.Sprintf("guest-fsfreeze-thaw problems - VM %d qga command 'guest-fsfreeze-thaw' failed - got timeout", m.id))
	} // Older versions log nothing about an agent that is not running.
}

// ReportVersion8 makes the nodes report Proxmox VE 8.4, and log a refused freeze as that version does: not at all.
func (s *Server) ReportVersion8() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isVersion8 = true
}

// IsFrozen reports whether the guest's file systems are frozen.
func (s *Server) IsFrozen(vm string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.find(vm).isFrozen
}

// GuestWrite fills the start of the disk in a drive, such as scsi0, with one byte.
func (s *Server) GuestWrite(vm, drive string, pattern byte, length int) error {
	f, err := s.createFile()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.find(vm)
	if m == nil {
		return noMachine(vm)
	}
	v := s.volume(parseDrive(m.config[drive]).volid, m.node)
	if v == nil || v.data.qcow2 == "" {
		return simapi.Errorf(simapi.CodeNoVolume, "the drive %s has no disk that was written", drive)
	}
	image, err := os.ReadFile(v.data.qcow2)
	if err == nil {
		_, err = f.Write(image)
	}
	if err != nil {
		return err
	}
	v.data.qcow2 = f.Name()
	return exec.Command("qemu-io", "-f", "qcow2", "-c", fmt.Sprint("write -P ", pattern, " 0 ", length), f.Name()).Run()
}
