package proxmoxtest

import (
	"crypto/rand"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"
)

// world is all that there is in the cluster.
type world struct {
	nodes    map[string]*node
	names    []string // of the nodes, in their order
	storages map[string]*storage
	volumes  map[string]*volume // by key
	owned    map[int][]*volume  // by vmid
	machines map[int]*machine
	pools    map[string]string // with their comments

	pci []pciDevice

	firewall  firewallSettings
	firewalls map[int]*guestFirewall // by VMID

	userTags   string // user-allow of the datacenter option user-tag-access
	replicated []int  // VMIDs with a replication job

	users    map[string]string // password
	tokens   map[string]apiToken
	sessions map[string]session // by ticket
	roles    map[string][]string
	acl      []grant

	tasks   []*task // the oldest first
	active  map[*task]bool
	byUPID  map[string]*task
	lastPID int
	lastIP  int

	flocks   map[string]chan struct{} // held locks of files
	consoles map[int]*console         // by port
	sockets  map[*socket]int          // open ones, with their VM
	shown    *resources               // what cluster/resources says until its next cycle

	logins, failedLogins int64
	callers              map[net.Conn]string // who used an open connection last
}

type node struct {
	inMaintenance, lacksKVM bool

	name      string
	isDown    bool
	hangs     bool // Calls that are passed on to it get no response.
	answer    int  // status of every call that is passed on to it; 0: its own
	cpus      int64
	memoryMiB int64
	diskGiB   int64 // of its local storage

	// ownBridges exist on this node, in addition to those that every node has.
	ownBridges []string

	bootedAt time.Time
	downAt   time.Time
	// listRaces is how many of the next listings of its VMs meet one that is being destroyed.
	listRaces int
	// Queries to absent guest agents: in total, now, and the most at once.
	agentQueries, agentsWaiting, agentPeak int
}

type storage struct {
	name, kind string // see addStorageRequest
	content    string
	isShared   bool
	diskGiB    int64
	pool       string   // the volume group or the ZFS pool
	nodes      []string // nil: all
	isChain    bool     // snapshot-as-volume-chain
	isKRBD     bool     // RBD with the options krbd and monhost: an external Ceph cluster that the kernel maps
	hangs      bool
	failsFlush bool
	offline    map[string]bool // by node
}

// volume is one disk image or file.
type volume struct {
	storage, node  string // node is empty on a shared storage
	name           string // what follows the colon of its id
	content        string // images, iso, import
	format         string
	bytes          int64
	vmid           int
	parent         string // name of the base it is a linked clone of
	made           time.Time
	sum            string // sha256, when it was uploaded
	snapshots      []string
	kept           map[string]*volumeSnapshot // by the names in snapshots
	data           diskData
	isBeingWritten bool // by a qemu-img process that has outlived its SSH connection
	isActive       bool // A logical volume has a device only while it is active.
}

func (v *volume) id() string { return v.storage + ":" + v.name }

// machine is one VM. config holds the keys as the API takes them.
type machine struct {
	id      int
	node    string
	config  map[string]string
	pending map[string]string // waits for a stop; "" deletes the key

	snapshots []*snapshot
	unplugged []string // the disks of config that the running QEMU no longer has
	// leavesCopies makes a migration that is stopped leave its disks on the target, and move_disk leave its source.
	leavesCopies bool
	// switchesDrive makes a move_disk task that is held up wait just after QEMU has switched to the copy.
	switchesDrive bool

	isRunning, isPaused    bool
	isDeaf                 bool // the guest does not go down when asked
	hasIOError, hasNoAgent bool
	isFrozen, failsToThaw  bool
	refusesFreeze          bool
	started                time.Time
	agentAt                time.Time // when the guest agent answers
	boots                  int
	pid                    int
	ip                     string
	pool                   string
	failsToSave            bool   // A suspend to disk fails.
	hasHAError             bool   // The HA manager has given up on it.
	haNode                 string // The only node of a node-affinity rule.
	isHANodeStrict         bool
	haHolds                bool // The HA manager leaves migration requests in its queue.
	isHA                   bool
	haResource             map[string]string // as it was set through the API; nil has the defaults
	made                   time.Time
	seed                   map[string]string // what the cloud-init drive was made of
	becoming               map[string]string // the config at the end of a clone that runs
}

type snapshot struct {
	name, description, parent, state string
	hasMemory                        bool
	at                               time.Time
	config                           map[string]string
}

const gib = 1 << 30

// furnish makes the default world.
func (s *Server) furnish() {
	s.world = world{
		nodes: map[string]*node{}, storages: map[string]*storage{}, volumes: map[string]*volume{}, owned: map[int][]*volume{}, machines: map[int]*machine{}, pools: map[string]string{"hcp": ""},
		users: map[string]string{}, tokens: map[string]apiToken{}, sessions: map[string]session{}, roles: map[string][]string{},
		byUPID: map[string]*task{}, active: map[*task]bool{}, flocks: map[string]chan struct{}{}, consoles: map[int]*console{}, sockets: map[*socket]int{}, callers: map[net.Conn]string{},
	}
	for _, n := range s.Nodes {
		s.names = append(s.names, n)
		s.nodes[n] = &node{name: n, cpus: 256, memoryMiB: 1 << 20, diskGiB: 1 << 16}
	}
	for _, st := range []*storage{
		{name: "local", kind: "dir", content: "iso,vztmpl,backup,import,snippets", diskGiB: 1 << 10},
		{name: "local-lvm", kind: "lvmthin", content: "images,rootdir", diskGiB: 1 << 16},
		{name: "shared", kind: "nfs", content: "images,iso,import,snippets", isShared: true, diskGiB: 1 << 18},
	} {
		s.storages[st.name] = st
	}
	s.Storage, s.LocalStorage, s.Bridge, s.Pool = "shared", "local-lvm", "vmbr0", "hcp"
	s.people()
	s.Template, s.TemplateName, s.LocalOnly = 9000, "tiny", 9001
	s.addTemplate(s.Template, s.TemplateName, s.Storage)
	s.addTemplate(s.LocalOnly, s.TemplateName+"-local", s.LocalStorage)
	s.TemplateUEFI = 9002
	uefi := s.addTemplate(s.TemplateUEFI, s.TemplateName+"-uefi", s.Storage)
	uefi.config["bios"], uefi.config["machine"] = "ovmf", "q35"
	uefi.config["efidisk0"] = s.addVolume(s.Storage, uefi.node, uefi.id, "base", 4<<20).id() + ",efitype=4m,pre-enrolled-keys=0,size=4M"
}

// people makes root, and a user whose token may do what a driver needs and no more.
func (s *Server) people() {
	s.User, s.Password = "hcp@pve", rand.Text()
	s.users["root@pam"], s.users[s.User] = rand.Text(), s.Password
	s.roles["Administrator"] = []string{"Datastore.Allocate", "Datastore.AllocateSpace", "Datastore.AllocateTemplate", "Datastore.Audit", "Group.Allocate",
		"Mapping.Audit", "Mapping.Modify", "Mapping.Use", "Permissions.Modify", "Pool.Allocate", "Pool.Audit", "Realm.Allocate", "Realm.AllocateUser",
		"SDN.Allocate", "SDN.Audit", "SDN.Use", "Sys.AccessNetwork", "Sys.Audit", "Sys.Console", "Sys.Incoming", "Sys.Modify", "Sys.PowerMgmt", "Sys.Syslog",
		"User.Modify", "VM.Allocate", "VM.Audit", "VM.Backup", "VM.Clone", "VM.Config.CDROM", "VM.Config.CPU", "VM.Config.Cloudinit", "VM.Config.Disk",
		"VM.Config.HWType", "VM.Config.Memory", "VM.Config.Network", "VM.Config.Options", "VM.Console", "VM.GuestAgent.Audit", "VM.GuestAgent.FileRead",
		"VM.GuestAgent.FileSystemMgmt", "VM.GuestAgent.FileWrite", "VM.GuestAgent.Unrestricted", "VM.Migrate", "VM.PowerMgmt", "VM.Snapshot", "VM.Snapshot.Rollback"}
	s.roles["HCPMachines"] = []string{"VM.Allocate", "VM.Audit", "VM.Clone", "VM.Config.CDROM", "VM.Config.CPU", "VM.Config.Cloudinit", "VM.Config.Disk",
		"VM.Config.HWType", "VM.Config.Memory", "VM.Config.Network", "VM.Config.Options", "VM.Console", "VM.GuestAgent.Audit", "VM.Migrate", "VM.PowerMgmt",
		"VM.Snapshot", "VM.Snapshot.Rollback"}
	// To remove a file or a disk takes Datastore.Allocate, the right over the whole storage.
	s.roles["HCPStorage"] = []string{"Datastore.Allocate", "Datastore.AllocateSpace", "Datastore.AllocateTemplate", "Datastore.Audit"}
	s.roles["HCPNetwork"] = []string{"SDN.Audit", "SDN.Use"}
	s.roles["HCPCluster"] = []string{"Pool.Audit", "Sys.Audit"}
	token, root := s.User+"!hcp", "root@pam!hcp"
	for _, who := range []string{s.User, token} {
		for path, role := range map[string]string{"/vms": "HCPMachines", "/storage": "HCPStorage", "/sdn/zones/localnetwork": "HCPNetwork", "/nodes": "HCPCluster", "/pool": "HCPCluster"} {
			s.acl = append(s.acl, grant{path, who, role, true})
		}
		s.acl = append(s.acl, grant{"/", who, "HCPCluster", false}, grant{"/pool/" + s.Pool, who, "HCPMachines", true}, grant{"/pool/" + s.Pool, who, "HCPCluster", true})
	}
	s.tokens[token], s.tokens[root] = apiToken{uuid(), true}, apiToken{uuid(), false}
	s.Token, s.RootToken = token+"="+s.tokens[token].secret, root+"="+s.tokens[root].secret
}

func (s *Server) addTemplate(id int, name, store string) *machine {
	m := s.addMachine(id, s.Nodes[0])
	maps.Copy(m.config, map[string]string{"name": name, "cores": "1", "memory": "512", "template": "1", "boot": "order=scsi0", "scsihw": "virtio-scsi-single",
		"agent": "1", "ostype": "l26", "serial0": "socket", "net0": "virtio=" + s.mac(id, 0) + ",bridge=vmbr0", "description": "a small Linux"})
	v := s.addVolume(store, m.node, id, "base", gib)
	m.config["scsi0"] = v.id() + ",size=1G"
	ci := s.addVolume(store, m.node, id, "cloudinit", 4<<20)
	m.config["ide2"] = ci.id() + ",media=cdrom"
	return m
}

// addMachine puts an empty machine into the world.
func (s *Server) addMachine(id int, on string) *machine {
	s.lastIP++
	m := &machine{id: id, node: on, config: map[string]string{"smbios1": "uuid=" + uuid(), "vmgenid": uuid(), "meta": fmt.Sprintf("creation-qemu=10.0.13,ctime=%d", s.now().Unix())},
		pending: map[string]string{}, ip: fmt.Sprintf("10.%d.%d.%d", 99+s.lastIP/254/256%128, s.lastIP/254%256, s.lastIP%254+1), made: s.now()}
	s.machines[id] = m
	return m
}

// mac is unique for a machine below a million and its first sixteen cards; upper
// case, as configs have it.
func (s *Server) mac(id, card int) string {
	n := id<<4 | card
	return fmt.Sprintf("BC:24:11:%02X:%02X:%02X", n>>16&255, n>>8&255, n&255)
}

// digest of the whole config; it changes with every write.
func (m *machine) digest() string {
	h := sha1.New()
	for _, k := range slices.Sorted(maps.Keys(m.config)) {
		fmt.Fprintf(h, "%s: %s\n", k, m.config[k])
	}
	for _, k := range slices.Sorted(maps.Keys(m.pending)) {
		fmt.Fprintf(h, "[%s: %s]\n", k, m.pending[k])
	}
	for _, sn := range m.snapshots {
		fmt.Fprintf(h, "(%s: %s %s)\n", sn.name, sn.state, sn.description)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (m *machine) isTemplate() bool { return m.config["template"] == "1" }

// locked is the refusal for a lock in the config.
func (m *machine) locked() error {
	if lock := m.config["lock"]; lock != "" {
		return died("VM is locked (%s)", lock)
	}
	return nil
}

// theMachine is the VM of the path; a node knows only its own.
func (c *call) theMachine() (*machine, error) {
	m := c.machines[c.vmid()]
	if m == nil || m.node != c.node() {
		return nil, c.noConfig(c.vmid())
	}
	return m, nil
}

func (c *call) noConfig(id int) error {
	return died("Configuration file 'nodes/%s/qemu-server/%d.conf' does not exist", c.node(), id)
}

// uuid is a random one.
func uuid() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	h := hex.EncodeToString(b)
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

func unescape(s string) string {
	if u, err := url.PathUnescape(s); err == nil {
		return u
	}
	return s
}

// stamp is the time as tickets carry it.
func (s *Server) stamp() string { return fmt.Sprintf("%08X", s.now().Unix()) }

// flock takes the lock of a file, waiting as long as the real one does; s.mu is
// let go meanwhile.
func (s *Server) flock(file string) error {
	timeout := time.NewTimer(s.timings.Lock)
	defer timeout.Stop()
	for s.flocks[file] != nil {
		held := s.flocks[file]
		s.mu.Unlock()
		late := false
		select {
		case <-held:
		case <-timeout.C:
			late = true
		case <-s.closed:
			late = true
		}
		s.mu.Lock()
		if late {
			return died("can't lock file '%s' - got timeout", file)
		}
	}
	s.flocks[file] = make(chan struct{})
	return nil
}

func (s *Server) unflock(file string) {
	close(s.flocks[file])
	delete(s.flocks, file)
}

// withLock holds the lock of a VM's config around f.
func (s *Server) withLock(vmid int, f func() error) error {
	file := fmt.Sprintf("/var/lock/qemu-server/lock-%d.conf", vmid)
	if err := s.flock(file); err != nil {
		return err
	}
	defer s.unflock(file)
	return f()
}

// withStorage holds the lock of a storage around f.
func (s *Server) withStorage(name string, f func() error) error {
	file := s.storageLock(name)
	if err := s.flock(file); err != nil {
		if s.storages[name].isShared { // As cfs_lock in pve-cluster.
			return died("cfs-lock 'storage-%s' error: got lock request timeout", name)
		}
		return err
	}
	defer s.unflock(file)
	return f()
}

func (s *Server) storageLock(name string) string {
	if s.storages[name].isShared {
		return "/etc/pve/priv/lock/storage-" + name
	}
	return "/var/lock/pve-manager/pve-storage-" + name
}

// tagSet is tags as they are stored: lower case, sorted, each once.
func tagSet(tags string) string {
	list := splitList(strings.ToLower(tags))
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ";")
}
