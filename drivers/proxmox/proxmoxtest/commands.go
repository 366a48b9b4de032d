package proxmoxtest

import (
	"encoding/binary"
	"io"
	"regexp"
	"slices"
	"strings"
)

var (
	// quotedWord is an argument in which a shell would expand nothing.
	quotedWord    = regexp.MustCompile(`(?:'[^']*'|\\')+`)
	activation    = regexp.MustCompile(`^perl -MPVE::Storage -e PVE::Storage::(de)?activate_volumes\(PVE::Storage::config\(\), \[@ARGV\]\) -- \S+$`)
	lockedConvert = regexp.MustCompile(`^flock --verbose --nonblock /run/[^/ ]+ qemu-img convert -n `)
	renaming      = regexp.MustCompile(`^perl -MPVE::Storage -e PVE::Storage::rename_volume\(PVE::Storage::config\(\), @ARGV\) -- \S+ \d+ \S+$`)
)

// execute emulates a command of root on a node. Any other command is a violation.
func (s *Server) execute(node, line string, out io.ReadWriter) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	args := quotedWord.FindAllString(line, -1)
	isQuoted := strings.Join(args, " ") == line
	for i, arg := range args {
		args[i] = strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(arg, "'"), "'"), `'\''`, "'")
	}
	hasEnvironment := false
	if len(args) > 3 && args[0] == "perl" {
		args[3], hasEnvironment = strings.CutPrefix(args[3], "PVE::RPCEnvironment->setup_default_cli_env(); ")
	}
	text := strings.Join(args, " ")
	if isQuoted {
		if isKnown, err := s.executeOnSnapshot(node, text, out); isKnown {
			return err
		}
	}
	switch {
	case !isQuoted:
	case text == "pvesm apiinfo":
		return nil
	case importPath.MatchString(text):
		return s.printImportPath(out, args[2])
	case hashedWrite.MatchString(text):
		return s.writeImport(out, node, args[len(args)-1])
	case activation.MatchString(text):
		v, err := s.volumeOn(node, args[5])
		if err == nil && s.storages[v.storage].isKRBD && !hasEnvironment { // The plugin asks PVE::RADOS for the cluster's ID.
			return died("REST environment not initialized")
		}
		if err == nil {
			v.isActive = !strings.Contains(args[3], "deactivate")
		}
		return err
	case renaming.MatchString(text):
		return s.rename(node, args[5], args[6], args[7])
	case strings.HasPrefix(text, "pvesm export ") && len(args) >= 5 && args[4] == "-":
		return s.export(out, node, args[2], args[3], slices.Equal(args[5:], []string{"--with-snapshots", "1"}))
	case strings.HasPrefix(text, "dd if="):
		v, err := s.volumeAt(node, strings.TrimPrefix(args[1], "if="))
		if err != nil {
			return err
		}
		return s.sendUnlocked(out, *v, false)
	case strings.HasPrefix(text, "blkdiscard --force "):
		v, err := s.volumeAt(node, args[2])
		if err == nil {
			v.data = diskData{}
		}
		return err
	case strings.HasPrefix(text, "qemu-img convert -n "), lockedConvert.MatchString(text):
		return s.convert(out, node, args)
	}
	s.violate("ssh: the fake lacks the command %s", line)
	return died("command not found")
}

// volumeOn finds a volume by its ID, which may leave out the base of a linked clone.
func (s *Server) volumeOn(node, volid string) (*volume, error) {
	store, name, _ := strings.Cut(volid, ":")
	if s.storages[store] == nil {
		return nil, died("storage '%s' does not exist", store)
	}
	for _, v := range s.volumes {
		if v.storage == store && (v.node == "" || v.node == node) && (v.name == name || v.name == v.parent+"/"+name) {
			return v, s.storages[store].activate(node)
		}
	}
	return nil, died("volume '%s' does not exist", volid)
}

// rename follows rename_volume of each plugin in pve-storage. The new name has no directory.
func (s *Server) rename(node, volid, vmid, name string) error {
	v, err := s.volumeOn(node, volid)
	if err != nil {
		return err
	}
	st, renamed := s.storages[v.storage], *v
	if renamed.name, renamed.vmid = name, number(vmid); st.isFileBased() {
		renamed.name = vmid + "/" + name
	}
	if s.volumes[renamed.key()] != nil {
		return died("target volume '%s' already exists", name)
	}
	if err := st.checkName(name); err != nil {
		return err
	}
	s.dropVolume(v)
	s.keep(&renamed)
	return nil
}

func (s *Server) volumeAt(node, path string) (*volume, error) {
	for _, v := range s.volumes {
		if (v.node == "" || v.node == node) && s.pathOf(v) == path && s.hasDevice(v) {
			return v, s.storages[v.storage].activate(node)
		}
	}
	return nil, died("failed to open '%s': No such file or directory", path)
}

func (s *Server) hasDevice(v *volume) bool {
	return v.isActive || !strings.HasPrefix(s.storages[v.storage].kind, "lvm") && !s.storages[v.storage].isKRBD
}

// export follows volume_export of each plugin in pve-storage.
func (s *Server) export(out io.Writer, node, volid, format string, withSnapshots bool) error {
	v, err := s.volumeOn(node, volid)
	if err != nil {
		return err
	}
	st := s.storages[v.storage]
	isImageFile := st.isFileBased() && v.format == "qcow2"
	switch {
	case withSnapshots && st.isChain:
		return died("cannot export volumes together with their snapshots in storage type %s", st.kind)
	case st.kind == "zfspool":
		return died("unsupported export stream format for PVE::Storage::ZFSPoolPlugin: %s", format)
	case st.kind == "rbd" && strings.Contains(volid, "/"):
		return died("could not export image: rbd: error opening pool '%s': (2) No such file or directory", v.parent)
	case !s.hasDevice(v):
		return died("blockdev: cannot open %s: No such file or directory", s.pathOf(v))
	case isImageFile && format == "raw+size" && !withSnapshots:
		return died("qemu-img: /dev/stdout: error while converting raw: Could not resize file: Invalid argument")
	case withSnapshots != isImageFile, isImageFile && format != "qcow2+size", !isImageFile && format != "raw+size":
		return died("volume export format %s not available for storage type %s", format, st.kind)
	}
	sent := *v
	if st.isChain && len(v.snapshots) > 0 { // The volume is then an overlay, and lacks what its snapshots hold.
		sent.parent = "snap_" + v.name
	}
	return s.sendUnlocked(out, sent, true)
}

func (s *Server) sendUnlocked(out io.Writer, v volume, hasHeader bool) error {
	s.mu.Unlock()
	defer s.mu.Lock()
	if hasHeader {
		if err := binary.Write(out, binary.LittleEndian, v.bytes); err != nil {
			return err
		}
	}
	return s.send(out, v)
}

// convert writes an uploaded image or another volume into a volume that exists.
func (s *Server) convert(out io.Writer, node string, args []string) error {
	from, err := s.volumeAt(node, args[len(args)-2])
	if err != nil {
		return err
	}
	to, err := s.volumeAt(node, args[len(args)-1])
	switch {
	case err != nil:
		return err
	case to.isBeingWritten && args[0] == "flock":
		return died("flock: failed to get lock")
	case to.isBeingWritten && to.format == "qcow2": // pve-qemu turns off image locking.
		s.violate("ssh: %v is a second writer of %s", args, to.id())
	case from.content == "import" && from.data.qcow2 == "":
		return died("qemu-img: Image is not in qcow2 format")
	case args[slices.Index(args, "-f")+1] != from.format:
		s.violate("ssh: %v misreads %s", args, from.id())
	case from.data.virtualSize > to.bytes:
		return died("qemu-img: output file is smaller than input file")
	case args[slices.Index(args, "-O")+1] != to.format, slices.Contains(args, "--target-is-zero") && to.data.qcow2 != "":
		s.violate("ssh: %v corrupts %s", args, to.id())
	}
	if slices.Contains(args, "-p") {
		_, _ = io.WriteString(out, "    (0.00/100%)\r    (50.00/100%)\r") // qemu-img ignores a closed connection.
	}
	s.awaitCopyRelease()
	if !s.storages[to.storage].failsFlush {
		to.data = from.data
	} else if slices.Contains(args, "writethrough") { // Otherwise the flush is part of the close, whose result qemu-img ignores.
		return died("qemu-img: error while writing at byte 0: No space left on device")
	}
	return nil
}

// awaitCopyRelease unlocks the server while the control hold_copies is in effect.
func (s *Server) awaitCopyRelease() {
	released := s.copiesReleased
	if released == nil {
		return
	}
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-released:
	case <-s.closed:
	}
}
