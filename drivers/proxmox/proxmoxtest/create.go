package proxmoxtest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// nextID reserves nothing: who asks at the same time gets the same.
func nextID(c *call) (any, error) {
	if id := c.args["vmid"]; id != "" {
		if c.machines[number(id)] != nil {
			return nil, invalid("vmid", fmt.Sprintf("VM %s already exists", id))
		}
		return id, nil
	}
	for id := 100; ; id++ {
		if c.machines[id] == nil {
			return itoa(id), nil
		}
	}
}

// createVM makes a machine from nothing.
func createVM(c *call) (any, error) {
	id := c.vmid()
	if err := c.mayMake(id, c.args["pool"]); err != nil {
		return nil, err
	}
	for _, lack := range []string{"archive", "force", "unique", "live-restore", "ha-managed", "bwlimit", "import-working-storage"} {
		if _, given := c.args[lack]; given {
			c.violate("%s %s: the fake lacks the parameter %s", c.verb, c.path, lack)
			return nil, &answered{status: 501, text: "the fake lacks the parameter " + lack}
		}
	}
	set, err := c.settings()
	if err != nil {
		return nil, err
	}
	if m := c.machines[id]; m != nil {
		return nil, died("unable to create VM %d - VM %d already exists on node '%s'", id, id, m.node)
	}
	if c.strike.isNoop || c.strike.lose == "before" {
		return c.fork("qmcreate", c.args["vmid"], id, func(*task) error { return nil })
	}
	if machine := set["machine"]; strings.HasPrefix(set["ostype"], "win") && !strings.Contains(machine, "-") {
		set["machine"] = "pc-" + cmp.Or(machine, "i440fx") + "-10.1" // as check_and_pin_machine_string
	}
	// The config is there before the task: of several who want the id one gets it.
	m := c.addMachine(id, c.node())
	m.pool, m.config["lock"], m.becoming = c.args["pool"], "create", set
	return c.fork("qmcreate", c.args["vmid"], id, func(t *task) error {
		return c.withLock(id, func() error {
			err := c.toil(t)
			for _, key := range slices.Sorted(maps.Keys(set)) {
				if err == nil {
					err = c.put(m, key, set[key])
				}
			}
			if err != nil {
				c.erase(m)
				return died("unable to create VM %d - %s", id, textOf(err))
			}
			delete(m.config, "lock")
			if m.becoming = nil; c.args["start"] == "1" {
				c.boot(m)
			}
			return nil
		})
	})
}

// mayMake demands the right to a new id, by itself or by its pool.
func (c *call) mayMake(id int, pool string) error {
	if pool != "" {
		if _, there := c.pools[pool]; !there {
			return died("pool '%s' does not exist", pool)
		}
		if c.mayAny("/pool/"+pool, "VM.Allocate") {
			return nil
		}
	}
	return c.may(fmt.Sprintf("/vms/%d", id), "VM.Allocate")
}

// cloning is one clone from its checks to its end.
type cloning struct {
	c         *call
	from      *machine
	config    map[string]string // that it copies: the machine's, or of a snapshot
	id        int
	node      string
	isFull    bool
	storage   string
	m         *machine
	intention map[string]string // the new machine's keys from the request
}

// cloneVM copies a machine, or links a new one to a template.
func cloneVM(c *call) (any, error) {
	if err := c.only("newid", "name", "description", "full", "target", "storage", "format", "pool", "snapname"); err != nil {
		return nil, err
	}
	from, err := c.theMachine()
	if err != nil {
		return nil, err
	}
	k := &cloning{c: c, from: from, config: from.config, id: number(c.args["newid"]), node: cmp.Or(c.args["target"], c.node()), storage: c.args["storage"]}
	if k.isFull = !from.isTemplate(); c.args["full"] != "" {
		k.isFull = c.args["full"] == "1"
	}
	if err := k.check(); err != nil {
		return nil, err
	}
	return c.fork("qmclone", c.args["vmid"], k.id, func(t *task) error {
		if !from.isRunning {
			return c.withLock(k.id, func() error { return k.make(t) })
		}
		return c.withLock(from.id, func() error {
			return c.withLock(k.id, func() error { return k.make(t) })
		})
	})
}

// make checks again: much may have happened since the request. Until its end the
// new machine stands on the node of its source, and shows no more than a lock.
func (k *cloning) make(t *task) error {
	c := k.c
	if err := k.check(); err != nil {
		return err
	}
	if c.machines[k.id] != nil {
		return died("close (rename) atomic file '/etc/pve/nodes/%s/qemu-server/%d.conf' failed: File exists", c.node(), k.id)
	}
	k.m = c.addMachine(k.id, c.node())
	k.m.config = map[string]string{"lock": "clone", "description": "qmclone temporary file"}
	*c.firewallOf(k.id) = c.firewallOf(k.from.id).clone()
	k.intend()
	if err := k.copy(t); err != nil {
		for _, v := range slices.Clone(c.owned[k.id]) {
			c.dropVolume(v)
		}
		c.erase(k.m)
		return died("clone failed: %s", textOf(err))
	}
	k.m.pool = c.args["pool"]
	return nil
}

func textOf(err error) string {
	if a, ok := errors.AsType[*answered](err); ok {
		return strings.TrimSpace(a.text)
	}
	return strings.TrimSpace(err.Error())
}

func (k *cloning) check() error {
	c := k.c
	if err := c.mayMake(k.id, c.args["pool"]); err != nil {
		return err
	}
	if c.nodes[k.node] == nil {
		return died("no such cluster node '%s'", k.node)
	}
	if err := k.from.locked(); err != nil {
		return err
	}
	if name := c.args["snapname"]; name != "" {
		s := k.from.snapshot(name)
		if s == nil {
			return died("snapshot '%s' does not exist", name)
		}
		k.config = s.config
	}
	if !k.isFull && (k.storage != "" || c.args["format"] != "") {
		name := "storage"
		if k.storage == "" {
			name = "format"
		}
		return died("parameter '%s' not allowed for linked clones", name)
	}
	if k.storage != "" && c.storages[k.storage] == nil {
		return died("storage '%s' does not exist", k.storage)
	}
	if st := c.storages[k.storage]; st != nil {
		if err := cmp.Or(st.activate(c.node()), st.activate(k.node)); err != nil {
			return err
		}
		if k.node != c.node() && !st.isShared {
			return died("can't clone to non-shared storage '%s'", st.name)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(k.config)) {
		v := c.volume(parseDrive(k.config[key]).volid, k.from.node)
		if v != nil && diskKey.MatchString(key) && !strings.HasPrefix(key, "unused") && k.node != c.node() && !c.storages[v.storage].isShared {
			return died("can't clone VM to node '%s' (VM uses local storage)", k.node) // a CD-ROM counts, too
		}
		if v == nil || !diskKey.MatchString(key) || v.content != "images" || strings.Contains(v.name, "cloudinit") || strings.HasPrefix(key, "unused") {
			continue
		}
		if !k.isFull && (!v.isBase() || c.storages[v.storage].kind == "lvm") {
			return died("Linked clone feature is not supported for '%s' (%s)", v.id(), key)
		}
		if err := c.may("/storage/"+cmp.Or(k.storage, v.storage), "Datastore.AllocateSpace"); err != nil {
			return err
		}
	}
	for key, value := range k.config {
		if strings.HasPrefix(key, "net") {
			if err := c.bridged(value); err != nil {
				return err
			}
		}
	}
	if m := c.machines[k.id]; m != nil && m.node == c.node() { // a node sees its own configs only
		return died("unable to create VM %d: config file already exists", k.id)
	}
	return nil
}

// intend works out what the request makes of the copied keys.
func (k *cloning) intend() {
	k.intention = map[string]string{"name": cmp.Or(k.c.args["name"], "Copy-of-VM-"+cmp.Or(k.config["name"], itoa(k.from.id)))}
	if text, given := k.c.args["description"]; given {
		k.intention["description"] = strings.TrimRight(text, "\n")
	}
	k.m.becoming = maps.Clone(k.config)
	maps.Copy(k.m.becoming, k.intention)
}

// copy makes the disks, the storage locked, and then the config.
func (k *cloning) copy(t *task) error {
	c := k.c
	if err := c.toil(t); err != nil {
		return err
	}
	config := maps.Clone(k.config)
	for _, drop := range []string{"template", "lock", "parent", "snaptime", "vmstate"} {
		delete(config, drop)
	}
	maps.Copy(config, k.intention)
	config["smbios1"], config["vmgenid"] = "uuid="+uuid(), uuid()
	for _, key := range slices.Sorted(maps.Keys(config)) {
		switch {
		case strings.HasPrefix(key, "unused"):
			delete(config, key)
		case strings.HasPrefix(key, "net"):
			config[key] = macShape.ReplaceAllString(config[key], c.mac(k.id, number(key[3:])))
		case diskKey.MatchString(key):
			value, err := k.copyDisk(t, config[key])
			if err != nil {
				return err
			}
			config[key] = value
		}
	}
	t.lines = append(t.lines, fmt.Sprintf("create %s clone of drives", map[bool]string{true: "full", false: "linked"}[k.isFull]))
	k.m.config, k.m.becoming, k.m.node = config, nil, k.node
	return nil
}

func (k *cloning) copyDisk(t *task, value string) (string, error) {
	c, d := k.c, parseDrive(value)
	src := c.volume(d.volid, k.from.node)
	if src == nil || src.content != "images" {
		return value, nil // a CD-ROM stays what it is
	}
	err := c.withStorage(cmp.Or(k.storage, src.storage), func() error {
		if err := cmp.Or(c.storages[src.storage].activate(c.node()), c.spend(t, c.timings.Storage)); err != nil {
			return err
		}
		if strings.Contains(src.name, "cloudinit") {
			d.volid = c.addVolume(cmp.Or(k.storage, src.storage), k.node, k.id, "cloudinit", src.bytes).id()
			return nil
		}
		v := c.addVolume(cmp.Or(k.storage, src.storage), k.node, k.id, "disk", src.bytes)
		if !k.isFull && c.storages[v.storage].kind != "lvmthin" { // a thin volume stands alone
			c.dropVolume(v)
			v.parent, v.name = src.name, src.name+"/"+v.name
			c.keep(v)
		}
		d.volid, v.data = v.id(), src.data
		d.set("size", sizeText(v.bytes))
		return nil
	})
	return d.String(), err
}

// erase takes a machine and all that its config names out of the world.
func (s *Server) erase(m *machine) {
	for _, v := range s.disks(m) {
		s.dropVolume(v)
	}
	if s.machines[m.id] == m {
		delete(s.machines, m.id)
		delete(s.firewalls, m.id)
	}
}
