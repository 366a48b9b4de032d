package proxmoxtest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func noMachine(vm string) *simapi.Error {
	return simapi.Errorf(simapi.CodeNotFound, "there is no machine with marker or id %q", vm)
}

// marker is whose the machine is, or is about to be.
func (m *machine) marker() string {
	if m.becoming != nil {
		return markerOf(m.becoming)
	}
	return markerOf(m.config)
}

// find looks by marker, then by provider id.
func (s *Server) find(vm string) *machine {
	if strings.HasPrefix(vm, "vm_") {
		for _, id := range sortedKeys(s.machines) {
			if s.machines[id].marker() == vm {
				return s.machines[id]
			}
		}
		return nil
	}
	return s.machines[number(vm)]
}

// oob acts as somebody at the console of the hypervisor, past every lock.
func (s *Server) oob(r simapi.OOBRequest) (simapi.OOBAnswer, *simapi.Error) {
	if r.Verb == "create" {
		return s.oobCreate(r)
	}
	m, verb := s.find(r.VM), oobVerbs()[r.Verb]
	if verb == nil {
		return simapi.OOBAnswer{}, bad("verb %q is unknown; use create or %s", r.Verb, strings.Join(slices.Sorted(maps.Keys(oobVerbs())), ", "))
	}
	if m == nil {
		return simapi.OOBAnswer{}, noMachine(r.VM)
	}
	if err := verb(s, r, m); err != nil {
		return simapi.OOBAnswer{}, err
	}
	return simapi.OOBAnswer{IDs: []string{itoa(m.id)}}, nil
}

// oobVerbs are those of the simulated hypervisor, and some that only Proxmox VE knows.
func oobVerbs() map[string]func(*Server, simapi.OOBRequest, *machine) *simapi.Error {
	set := func(f func(m *machine)) func(*Server, simapi.OOBRequest, *machine) *simapi.Error {
		return func(_ *Server, _ simapi.OOBRequest, m *machine) *simapi.Error { f(m); return nil }
	}
	return map[string]func(*Server, simapi.OOBRequest, *machine) *simapi.Error{
		"delete": func(s *Server, _ simapi.OOBRequest, m *machine) *simapi.Error { s.erase(m); return nil },
		"start": func(s *Server, _ simapi.OOBRequest, m *machine) *simapi.Error {
			if !m.isRunning {
				s.boot(m)
			}
			return nil
		},
		"stop": func(s *Server, _ simapi.OOBRequest, m *machine) *simapi.Error { s.halt(m); return nil },
		"set_cpu": func(_ *Server, r simapi.OOBRequest, m *machine) *simapi.Error {
			if r.VCPUs < 1 {
				return bad("vcpus must be at least 1")
			}
			m.config["cores"] = itoa(r.VCPUs)
			delete(m.config, "sockets")
			return nil
		},
		"add_disk": (*Server).oobAddDisk,
		"migrate": func(s *Server, r simapi.OOBRequest, m *machine) *simapi.Error {
			if s.nodes[r.Host] == nil {
				return bad("there is no host %q", r.Host)
			}
			s.move(m, r.Host)
			return nil
		},
		"unmark": set((*machine).unmark),
		"recycle": func(s *Server, _ simapi.OOBRequest, m *machine) *simapi.Error {
			s.erase(m)
			s.stranger(m.id, m.node, simapi.OOBRequest{VCPUs: 1, MemoryMiB: 256, DiskGiB: 1})
			return nil
		},
		// Proxmox VE only.
		"ha":             set(func(m *machine) { m.isHA = true }),
		"ha_holds":       set(func(m *machine) { m.haHolds = true }),
		"kill_migration": killTask("qmigrate"),
		"leave_copies":   set(func(m *machine) { m.leavesCopies = true }),
		"kill_move":      killTask("qmmove"),
		"switch_drive":   set(func(m *machine) { m.switchesDrive = true }),
		"kill_import":    killTask("qmconfig"),
		"protect":        set(func(m *machine) { m.config["protection"] = "1" }),
		"deafen":         set(func(m *machine) { m.isDeaf = true }),
		"pause":          set(func(m *machine) { m.isPaused = m.isRunning }),
		"lock":           set(func(m *machine) { m.config["lock"] = "backup" }),
		"unlock":         set(func(m *machine) { delete(m.config, "lock") }),
		"io_error":       set(func(m *machine) { m.hasIOError = m.isRunning }),
		"no_agent":       set(func(m *machine) { m.hasNoAgent = true }),
		"refuse_freeze":  set(func(m *machine) { m.refusesFreeze = true }),
		"fail_save":      set(func(m *machine) { m.failsToSave = true }),
		"fail_thaw":      set(func(m *machine) { m.failsToThaw = true }),
		// The task of the latest snapshot was killed while it created or deleted it.
		"kill_snapshot": set(func(m *machine) {
			m.snapshots[len(m.snapshots)-1].state, m.config["lock"], m.isFrozen = "prepare", "snapshot", true
		}),
		"kill_snapshot_delete": set(func(m *machine) {
			m.snapshots[len(m.snapshots)-1].state, m.config["lock"] = "delete", "snapshot-delete"
		}),
		// What a clone leaves that is killed before its first disk is copied.
		"crash_clone": set(func(m *machine) {
			m.config = map[string]string{"lock": "clone", "description": "qmclone temporary file\n"}
		}),
		"crash_snapshot": func(s *Server, r simapi.OOBRequest, m *machine) *simapi.Error {
			m.config["lock"] = "snapshot"
			m.snapshots = append(m.snapshots, &snapshot{name: cmp.Or(r.Name, "s1"), state: "prepare", at: s.now(), config: maps.Clone(m.config)})
			return nil
		},
	}
}

func (s *Server) oobAddDisk(r simapi.OOBRequest, m *machine) *simapi.Error {
	if r.GiB < 1 {
		return bad("gib must be at least 1")
	}
	v := s.addVolume(s.Storage, m.node, m.id, "disk", int64(r.GiB)*gib)
	for n := 1; ; n++ {
		if key := "scsi" + itoa(n); m.config[key] == "" {
			m.config[key] = v.id() + ",size=" + sizeText(v.bytes)
			return nil
		}
	}
}

// unmark takes off what says whose the machine is, and leaves what people wrote.
func (m *machine) unmark() {
	tags := slices.DeleteFunc(splitList(m.config["tags"]), func(t string) bool { return markerOf(map[string]string{"tags": t}) != "" })
	lines := slices.DeleteFunc(strings.Split(m.config["description"], "\n"), func(l string) bool { return strings.HasPrefix(l, "hcp-vm: ") })
	m.config["tags"], m.config["description"] = strings.Join(tags, ";"), strings.Join(lines, "\n")
	maps.DeleteFunc(m.config, func(k, v string) bool { return v == "" && (k == "tags" || k == "description") })
}

// move takes a machine, with its local disks, to another node. As in qemu-server's
// vm_migrate_alloc_nbd_disks, a live migration allocates the attached disks again in the
// order of their keys, each under the lowest free name, and keeps their drive options.
func (s *Server) move(m *machine, to string) {
	disks := s.disks(m)
	var mirrored []string
	for key, v := range disks {
		if v.node == "" {
			continue
		}
		s.dropVolume(v)
		if m.isRunning && len(m.snapshots) == 0 && strings.Contains(v.name, "-disk-") &&
			!strings.HasPrefix(key, "unused") && !strings.HasPrefix(key, "tpmstate") {
			mirrored = append(mirrored, key)
			continue
		}
		v.node = to
		s.keep(v)
	}
	slices.Sort(mirrored)
	for _, key := range mirrored {
		d := parseDrive(m.config[key])
		v := s.addVolume(disks[key].storage, to, m.id, "disk", disks[key].bytes)
		d.volid, v.data = v.id(), disks[key].data
		m.config[key] = d.String()
	}
	m.node = to
	if m.isRunning { // The target starts a new QEMU process.
		s.lastPID++
		m.started, m.pid = s.now(), 1000+s.lastPID
	}
}

func (s *Server) oobCreate(r simapi.OOBRequest) (simapi.OOBAnswer, *simapi.Error) {
	r.N = max(r.N, 1)
	switch {
	case r.ID != "" && r.N > 1:
		return simapi.OOBAnswer{}, bad("id and n cannot both be given")
	case r.Power != "" && r.Power != "running" && r.Power != "stopped":
		return simapi.OOBAnswer{}, bad("power must be running or stopped")
	case r.ID != "" && number(r.ID) < 100:
		return simapi.OOBAnswer{}, bad("id %q is none of this cluster", r.ID)
	case r.ID != "" && s.machines[number(r.ID)] != nil:
		return simapi.OOBAnswer{}, simapi.Errorf(simapi.CodeTaken, "machine %s exists", r.ID)
	case r.Host != "" && s.nodes[r.Host] == nil:
		return simapi.OOBAnswer{}, bad("there is no host %q", r.Host)
	}
	var a simapi.OOBAnswer
	for range r.N {
		id := number(r.ID)
		for n := 100; id == 0; n++ {
			if s.machines[n] == nil {
				id = n
			}
		}
		m := s.stranger(id, cmp.Or(r.Host, s.names[id%len(s.names)]), r)
		if r.Power == "running" {
			s.boot(m)
		}
		a.IDs = append(a.IDs, itoa(id))
	}
	return a, nil
}

// stranger is a machine that somebody made by hand; with a marker, as another HCP would.
func (s *Server) stranger(id int, on string, r simapi.OOBRequest) *machine {
	m := s.addMachine(id, on)
	v := s.addVolume(s.Storage, on, id, "disk", int64(max(r.DiskGiB, 1))*gib)
	maps.Copy(m.config, map[string]string{"name": cmp.Or(r.Name, "stranger-"+itoa(id)), "cores": itoa(max(r.VCPUs, 1)), "memory": itoa(max(r.MemoryMiB, 256)),
		"boot": "order=scsi0", "scsi0": v.id() + ",size=" + sizeText(v.bytes), "net0": "virtio=" + s.mac(id, 0) + ",bridge=vmbr0", "agent": "1", "ostype": "l26"})
	if r.Marker != "" {
		m.config["description"] = "hcp-vm: " + r.Marker
		m.config["tags"] = "hcp-" + strings.TrimPrefix(r.Marker, "vm_")
	}
	return m
}

// view is a machine as the control list shows it.
func (s *Server) view(m *machine) simapi.Machine {
	config := m.config
	if m.becoming != nil {
		config = m.becoming
	}
	shown := &machine{config: config, node: m.node, id: m.id}
	v := simapi.Machine{ID: itoa(m.id), Name: config["name"], Marker: m.marker(), Host: m.node, Power: "stopped", VCPUs: shown.cpus(), MemoryMiB: shown.memory(), Boots: m.boots}
	if m.isRunning {
		v.Power = "running"
		if !s.now().Before(m.agentAt) {
			v.Addresses = []string{m.ip}
		}
	}
	if v.Firmware = "bios"; config["bios"] == "ovmf" {
		v.Firmware = "uefi"
	}
	boot := shown.bootDisk()
	if config[boot] != "" {
		v.DiskGiB = int(parseSize(parseDrive(config[boot]).opt("size")) / gib)
	}
	disks := s.disks(m)
	for _, key := range slices.Sorted(maps.Keys(disks)) {
		if d := disks[key]; key != boot && !strings.Contains(d.name, "cloudinit") && !isFirmwareState(key) {
			v.Volumes = append(v.Volumes, d.id())
			v.VolumeGiB = append(v.VolumeGiB, int(d.bytes/gib))
		}
	}
	for _, sn := range m.snapshots {
		old := &machine{config: sn.config}
		v.Snapshots = append(v.Snapshots, simapi.Snapshot{Name: sn.name, VCPUs: old.cpus(), MemoryMiB: old.memory(),
			DiskGiB: int(parseSize(parseDrive(sn.config[old.bootDisk()]).opt("size")) / gib)})
	}
	for t := range s.active {
		if t.vmid == m.id && t.kind != "vncproxy" {
			v.Lock = &simapi.Lock{Task: t.upid, Op: t.op}
		}
	}
	return v
}

// truth is every machine but the templates, and every disk or file that no machine
// has as its boot disk: what is left behind shows here.
func (s *Server) truth() simapi.ListAnswer {
	a := simapi.ListAnswer{Machines: []simapi.ListedEntry{}, Volumes: []simapi.Volume{}}
	user, serial := map[*volume]string{}, map[*volume]string{}
	for _, id := range sortedKeys(s.machines) {
		m := s.machines[id]
		for _, value := range m.config {
			if v := s.volume(parseDrive(value).volid, m.node); v != nil {
				user[v], serial[v] = itoa(id), parseDrive(value).opt("serial")
			}
		}
		if m.isTemplate() {
			continue
		}
		v := s.view(m)
		a.Machines = append(a.Machines, simapi.ListedEntry{Machine: v, Ours: v.Marker != ""})
	}
	for _, key := range slices.Sorted(maps.Keys(s.volumes)) {
		v := s.volumes[key]
		if m := s.machines[number(user[v])]; m != nil && (m.isTemplate() || s.disks(m)[m.bootDisk()] == v) {
			continue
		}
		a.Volumes = append(a.Volumes, simapi.Volume{ID: v.id(), GiB: int((v.bytes + gib - 1) / gib), Machine: user[v], Serial: serial[v]})
	}
	return a
}
