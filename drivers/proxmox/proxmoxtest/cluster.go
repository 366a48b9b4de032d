package proxmoxtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func version(c *call) (any, error) {
	if c.isVersion8 {
		return map[string]any{"version": "8.4.14", "release": "8.4", "repoid": "14a22df3"}, nil
	}
	return map[string]any{"version": "9.2.11", "release": "9.2", "repoid": "14a22df3"}, nil
}

// statusKeptFor is how long the cluster remembers what a node last reported of its VMs, such as which are templates.
const statusKeptFor = 5 * time.Minute

// resources is what the status daemon last gathered.
type resources struct {
	at       time.Time
	machines map[int]map[string]any
	nodes    map[string]map[string]any
}

// gathered is the last look of the status daemon; all calls within a cycle see the same.
func (s *Server) gathered() *resources {
	cycle := s.timings.Status
	if s.shown != nil && s.now().Sub(s.shown.at) < cycle {
		return s.shown
	}
	r := &resources{at: s.now(), machines: map[int]map[string]any{}, nodes: map[string]map[string]any{}}
	for id, m := range s.machines {
		if s.nodes[m.node].isDown && s.shown != nil { // the last known values
			if old := s.shown.machines[id]; old != nil {
				r.machines[id] = old
				continue
			}
		}
		a := s.status(m)
		a["maxcpu"] = a["cpus"]
		for _, k := range []string{"cpus", "qmpstatus", "pid"} {
			delete(a, k)
		}
		r.machines[id] = a
	}
	for name, n := range s.nodes {
		r.nodes[name] = s.nodeStats(n)
	}
	s.shown = r
	return r
}

// clusterResources knows of a new machine at once, but not its name, tags and
// sizes before the next look of the status daemon.
func clusterResources(c *call) (any, error) {
	shown, kind := c.gathered(), c.args["type"]
	list := []map[string]any{}
	if kind == "" || kind == "vm" {
		for _, id := range sortedKeys(c.machines) {
			m := c.machines[id]
			if !c.sees(m) {
				continue
			}
			entry := map[string]any{"id": fmt.Sprintf("qemu/%d", id), "type": "qemu", "vmid": id, "node": m.node, "status": "unknown"}
			if n := c.nodes[m.node]; !n.isDown || c.now().Sub(n.downAt) < statusKeptFor {
				maps.Copy(entry, shown.machines[id])
			} else {
				for _, key := range []string{"lock", "tags"} { // These come from the configuration.
					if value := m.config[key]; value != "" {
						entry[key] = value
					}
				}
			}
			if m.pool != "" {
				entry["pool"] = m.pool
			}
			if m.isHA {
				entry["hastate"] = m.managerState()
			}
			list = append(list, entry)
		}
	}
	for _, name := range c.names {
		if kind != "" && kind != "node" {
			break
		}
		entry := map[string]any{"id": "node/" + name, "type": "node", "node": name, "status": "online"}
		if c.nodes[name].inMaintenance {
			entry["hastate"] = "maintenance"
		}
		if c.nodes[name].isDown {
			entry["status"] = "offline"
		} else if c.mayAny("/nodes/"+name, "Sys.Audit") {
			maps.Copy(entry, shown.nodes[name])
		}
		list = append(list, entry)
	}
	if kind == "" || kind == "storage" {
		list = append(list, c.storageResources()...)
	}
	if kind == "" || kind == "sdn" {
		for _, name := range c.names {
			if c.mayAny("/sdn/zones/localnetwork", "SDN.Audit") {
				list = append(list, map[string]any{"id": "sdn/" + name + "/localnetwork", "type": "sdn", "node": name, "sdn": "localnetwork", "status": "ok"})
			}
		}
	}
	return list, nil
}

func (c *call) storageResources() (list []map[string]any) {
	for _, name := range c.names {
		for _, st := range c.visibleStorages() {
			if !st.isOn(name) {
				continue
			}
			used := c.used(st, name)
			entry := map[string]any{"id": "storage/" + name + "/" + st.name, "type": "storage", "node": name, "storage": st.name, "plugintype": st.kind,
				"content": st.content, "shared": bit(st.isShared), "status": "available", "maxdisk": c.room(st, name), "disk": used}
			if c.nodes[name].isDown || st.offline[name] {
				entry["status"] = "unknown"
			}
			list = append(list, entry)
		}
	}
	return list
}

func bit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// omitted uses up one hit of the control omit.
func (s *Server) omitted(id int) bool {
	n := s.omit[id]
	isHit := simapi.Use(&n)
	if s.omit[id] = n; n == 0 {
		delete(s.omit, id)
	}
	return isHit
}

// nodeStats is what a node says of itself; memory counts every machine that runs.
func (s *Server) nodeStats(n *node) map[string]any {
	var mem int64
	for _, m := range s.machines {
		if m.node == n.name && m.isRunning {
			mem += int64(m.memory())
		}
	}
	return map[string]any{"maxcpu": n.cpus, "cpu": 0.02, "maxmem": n.memoryMiB << 20, "mem": mem << 20, "maxdisk": int64(100 * gib), "disk": int64(8 * gib),
		"uptime": s.uptime(n), "level": ""}
}

func listNodes(c *call) (any, error) {
	list := []map[string]any{}
	for _, name := range c.names {
		entry := map[string]any{"node": name, "id": "node/" + name, "type": "node", "status": "online", "ssl_fingerprint": c.Fingerprint}
		if c.nodes[name].isDown {
			entry["status"] = "offline"
		} else if c.mayAny("/nodes/"+name, "Sys.Audit") {
			maps.Copy(entry, c.nodeStats(c.nodes[name]))
		}
		list = append(list, entry)
	}
	return list, nil
}

func nodeStatus(c *call) (any, error) {
	n := c.nodes[c.node()]
	stats := c.nodeStats(n)
	total, used := stats["maxmem"].(int64), stats["mem"].(int64)
	return map[string]any{"pveversion": "pve-manager/9.2.11/14a22df3", "cpu": stats["cpu"], "uptime": stats["uptime"], "loadavg": []string{"0.10", "0.10", "0.05"},
		"cpuinfo":        map[string]any{"cpus": n.cpus, "cores": n.cpus / 2, "sockets": 2, "model": "made up", "hvm": map[bool]string{false: "1"}[n.lacksKVM]},
		"memory":         map[string]any{"total": total, "used": used, "free": total - used, "available": total - used},
		"rootfs":         map[string]any{"total": int64(100 * gib), "used": int64(8 * gib), "avail": int64(92 * gib), "free": int64(92 * gib)},
		"current-kernel": map[string]any{"sysname": "Linux", "release": "6.17.2-1-pve", "version": "#1 SMP", "machine": "x86_64"},
		"boot-info":      map[string]any{"mode": "efi", "secureboot": 0}}, nil
}

func clusterStatus(c *call) (any, error) {
	online := 0
	list := []map[string]any{}
	for i, name := range c.names {
		isUp := !c.nodes[name].isDown && !slices.Contains(c.firewall.Partitioned, name)
		online += bit(isUp)
		list = append(list, map[string]any{"id": "node/" + name, "type": "node", "name": name, "nodeid": i + 1, "ip": fmt.Sprintf("192.0.2.%d", i+1),
			"local": bit(i == 0), "online": bit(isUp), "level": ""})
	}
	head := map[string]any{"id": "cluster", "type": "cluster", "name": "lab", "version": len(c.names), "nodes": len(c.names), "quorate": bit(2*online > len(c.names))}
	return slices.Insert(list, 0, head), nil
}

// listMachines is a node's own list: it is never late, and filters what the caller may not see.
func listMachines(c *call) (any, error) {
	if err := c.only("full"); err != nil {
		return nil, err
	}
	if n := c.nodes[c.node()]; n.listRaces > 0 { // vmstatus in qemu-server lists the VMIDs, and then loads each configuration.
		n.listRaces--
		return nil, c.noConfig(8999)
	}
	list := []map[string]any{}
	for _, id := range sortedKeys(c.machines) {
		m := c.machines[id]
		if m.node != c.node() || c.omitted(id) || !c.sees(m) {
			continue
		}
		list = append(list, asListed(c.status(m), c.args["full"] == "1"))
	}
	return list, nil
}

func listNetworks(c *call) (any, error) {
	if err := c.only("type"); err != nil {
		return nil, err
	}
	list := []map[string]any{}
	if t := c.args["type"]; t == "" || t == "eth" {
		list = append(list, map[string]any{"iface": "eno1", "type": "eth", "active": 1, "exists": 1, "method": "manual", "priority": 3})
	}
	if t := c.args["type"]; t == "" || slices.Contains([]string{"bridge", "any_bridge", "any_local_bridge", "include_sdn"}, t) {
		for i, name := range c.nodes[c.args["node"]].bridges() {
			if c.mayAny("/sdn/zones/localnetwork/"+name, "SDN.Audit", "SDN.Use") {
				list = append(list, map[string]any{"iface": name, "type": "bridge", "active": 1, "autostart": 1, "bridge_ports": "eno1", "method": "static",
					"bridge_vlan_aware": 1, "priority": 4 + i})
			}
		}
	}
	return list, nil
}

func listPools(c *call) (any, error) {
	if err := c.only("poolid", "type"); err != nil {
		return nil, err
	}
	list := []map[string]any{}
	for name, comment := range c.pools {
		if want := c.args["poolid"]; want != "" && want != name || !c.mayAny("/pool/"+name, "Pool.Audit") {
			continue
		}
		entry := map[string]any{"poolid": name, "comment": comment}
		if c.args["poolid"] != "" {
			members := []map[string]any{}
			for _, id := range sortedKeys(c.machines) {
				if c.machines[id].pool == name {
					members = append(members, map[string]any{"id": fmt.Sprintf("qemu/%d", id), "type": "qemu", "vmid": id, "node": c.machines[id].node})
				}
			}
			entry["members"] = members
		}
		list = append(list, entry)
	}
	return list, nil
}

func nodeTime(c *call) (any, error) {
	now := c.now().Unix()
	return map[string]any{"timezone": "UTC", "time": now, "localtime": now}, nil
}
