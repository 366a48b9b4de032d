package proxmoxtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

type (
	addStorageRequest struct {
		Name    string   `json:"name"`
		Type    string   `json:"type"`    // dir, nfs, lvm (with qcow2 chains), lvmthin, zfspool or rbd
		Content string   `json:"content"` // images if empty
		Shared  bool     `json:"shared"`
		Chain   bool     `json:"chain"` // snapshot-as-volume-chain, which lvm always has
		KRBD    bool     `json:"krbd"`  // rbd on an external Ceph cluster, mapped by the kernel
		Pool    string   `json:"pool"`  // the volume group or the ZFS pool; pve if empty
		Nodes   []string `json:"nodes"` // all if omitted
	}
	storageRequest struct {
		Name    string `json:"name"`
		Node    string `json:"node"` // all if empty
		Offline bool   `json:"offline"`
		Hangs   bool   `json:"hangs"` // On every node, calls that activate the storage get no response.
		// FailsFlush loses what is in the page cache, as a thin pool or an NFS export does when it is full.
		FailsFlush bool `json:"fails_flush"`
	}
	nodeModeRequest struct {
		Name        string `json:"name"`
		Maintenance bool   `json:"maintenance"`
		NoKVM       bool   `json:"no_kvm"`
	}
	tagAccessRequest struct {
		UserAllow string `json:"user_allow"` // free, existing, list or none
	}
	replicateRequest struct {
		VMID int `json:"vmid"`
	}
)

// datacenterControls change what an administrator sets up for the whole cluster.
func datacenterControls() map[string]control {
	return map[string]control{
		"add_storage": on(func(s *Server, r addStorageRequest) (simapi.OK, *simapi.Error) {
			if r.Name == "" || s.storages[r.Name] != nil || !slices.Contains([]string{"dir", "nfs", "lvm", "lvmthin", "zfspool", "rbd"}, r.Type) {
				return simapi.OK{}, bad("name must be new, and type one of dir, nfs, lvm, lvmthin, zfspool and rbd")
			}
			s.storages[r.Name] = &storage{name: r.Name, kind: r.Type, content: cmp.Or(r.Content, "images"), isShared: r.Shared,
				diskGiB: 1 << 15, pool: r.Pool, nodes: r.Nodes, isChain: r.Chain || r.Type == "lvm", isKRBD: r.KRBD}
			return simapi.OK{}, nil
		}),
		"storage": on(func(s *Server, r storageRequest) (simapi.OK, *simapi.Error) {
			st := s.storages[r.Name]
			if st == nil || r.Node != "" && s.nodes[r.Node] == nil {
				return simapi.OK{}, bad("name must be a storage, and node a node or empty")
			}
			st.hangs, st.failsFlush = r.Hangs, r.FailsFlush
			if st.offline == nil {
				st.offline = map[string]bool{}
			}
			for _, node := range s.names {
				if r.Node == "" || r.Node == node {
					st.offline[node] = r.Offline
				}
			}
			return simapi.OK{}, nil
		}),
		"node_mode": on(func(s *Server, r nodeModeRequest) (simapi.OK, *simapi.Error) {
			n := s.nodes[r.Name]
			if n == nil {
				return simapi.OK{}, bad("name must be a node")
			}
			n.inMaintenance, n.lacksKVM = r.Maintenance, r.NoKVM
			return simapi.OK{}, nil
		}),
		"add_pci":    on((*Server).addPCI),
		"allow_ha":   plain(func(s *Server, _ simapi.OK) { s.allowHA() }),
		"tag_access": plain(func(s *Server, r tagAccessRequest) { s.userTags = r.UserAllow }),
		"replicate":  plain(func(s *Server, r replicateRequest) { s.replicated = append(s.replicated, r.VMID) }),
		// An interrupted qemu-img convert goes on writing to each data volume, or has ended.
		"stray_writer": plain(func(s *Server, r struct{ Running bool }) {
			for _, v := range s.owned[999999999] {
				v.isBeingWritten = r.Running
			}
		}),
		// Each qemu-img convert waits halfway, or goes on.
		"hold_copies": plain(func(s *Server, r struct{ Held bool }) {
			if s.copiesReleased != nil {
				close(s.copiesReleased)
			}
			s.copiesReleased = nil
			if r.Held {
				s.copiesReleased = make(chan struct{})
			}
		}),
		"volume_snapshots": on(func(s *Server, _ simapi.OK) (map[string][]string, *simapi.Error) {
			found := map[string][]string{}
			for _, v := range s.volumes {
				if len(v.snapshots) > 0 {
					found[v.id()] = slices.Clone(v.snapshots)
				}
			}
			return found, nil
		}),
	}
}

func clusterOptions(c *call) (any, error) {
	options := map[string]any{"allowed-tags": []string{}}
	if c.userTags != "" && c.mayAny("/", "Sys.Audit") {
		options["user-tag-access"] = map[string]any{"user-allow": c.userTags}
	}
	return options, nil
}

func storageConfigs(c *call) (any, error) {
	list := []map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(c.storages)) {
		st := c.storages[name]
		entry := map[string]any{"storage": name, "type": st.kind, "content": st.content}
		if st.isChain {
			entry["snapshot-as-volume-chain"] = 1
		}
		if c.mayAny("/storage/"+name, "Datastore.Audit", "Datastore.AllocateSpace") {
			list = append(list, entry)
		}
	}
	return list, nil
}

// replica is the target of every replication job.
func (s *Server) replica() string { return s.names[len(s.names)-1] }

func listReplication(c *call) (any, error) {
	list := []map[string]any{}
	for _, id := range c.replicated {
		list = append(list, map[string]any{"id": fmt.Sprintf("%d-0", id), "guest": id, "jobnum": 0, "type": "local", "target": c.replica()})
	}
	return list, nil
}

// mayTag applies the datacenter option user-tag-access. The fake has no list of allowed tags.
func (c *call) mayTag(tags string) error {
	if c.userTags == "" || c.userTags == "free" || c.mayAny("/", "Sys.Modify") {
		return nil
	}
	var existing []string
	for _, m := range c.machines {
		if c.userTags == "existing" || m.id == c.vmid() {
			existing = append(existing, splitList(m.config["tags"])...)
		}
	}
	for _, tag := range splitList(tags) {
		if !slices.Contains(existing, tag) {
			return &answered{status: 403, text: fmt.Sprintf("Permission check failed (/, Sys.Modify for modifying tag '%s')", tag)}
		}
	}
	return nil
}
