package proxmoxtest

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// opsOf says what a request is. Some are two operations of the simulated
// hypervisor, whose controls know them apart, and some only a part of one.
func (c *call) opsOf() []simapi.Op {
	vm, isVM := strings.CutPrefix(c.path, "/nodes/{node}/qemu/{vmid}")
	switch {
	case c.verb == "POST" && (vm == "/clone" || c.path == "/nodes/{node}/qemu"):
		return []simapi.Op{simapi.OpClone}
	case isVM && c.verb != "GET":
		switch vm {
		case "":
			return []simapi.Op{simapi.OpDelete}
		case "/config":
			return c.configOps()
		case "/resize":
			return []simapi.Op{simapi.OpConfigure, simapi.OpResize}
		case "/status/start", "/status/resume":
			return []simapi.Op{simapi.OpPowerOn}
		case "/status/stop", "/status/suspend":
			return []simapi.Op{simapi.OpPowerOff}
		case "/status/shutdown":
			return []simapi.Op{simapi.OpShutdown}
		case "/status/reset", "/status/reboot":
			return []simapi.Op{simapi.OpReset}
		case "/snapshot":
			return []simapi.Op{simapi.OpSnapshot}
		case "/snapshot/{snapname}/rollback":
			return []simapi.Op{simapi.OpRevert}
		case "/snapshot/{snapname}":
			return []simapi.Op{simapi.OpDeleteSnapshot}
		case "/migrate", "/move_disk":
			return []simapi.Op{simapi.OpMigrate}
		case "/vncproxy":
			return []simapi.Op{simapi.OpOpenConsole}
		}
		return []simapi.Op{simapi.OpConfigure}
	case isVM:
		return []simapi.Op{simapi.OpGet}
	case c.path == "/nodes": // whoever wants all machines asks for the nodes first, and then each for its own
		return []simapi.Op{simapi.OpList, simapi.OpFind}
	case c.path == "/nodes/{node}/qemu":
		return nil
	case c.path == "/access/ticket" && c.verb == "POST":
		return []simapi.Op{simapi.OpLogin}
	case strings.HasPrefix(c.path, "/nodes/{node}/tasks/{upid}") && c.verb == "GET":
		return []simapi.Op{simapi.OpTask}
	case strings.HasSuffix(c.path, "/download-url") || strings.HasSuffix(c.path, "/upload"):
		return []simapi.Op{simapi.OpImportImage}
	case strings.HasSuffix(c.path, "/content") && c.verb == "POST":
		return []simapi.Op{simapi.OpCreateVolume}
	case strings.HasSuffix(c.path, "/content/{volume}") && c.verb == "DELETE":
		return []simapi.Op{simapi.OpDeleteVolume}
	}
	return []simapi.Op{simapi.OpCluster}
}

// configOps tells a change of the marker alone from one of the machine.
func (c *call) configOps() []simapi.Op {
	for name := range c.args {
		if !slices.Contains([]string{"tags", "description", "digest", "node", "vmid", "delete", "background_delay"}, name) {
			return []simapi.Op{simapi.OpConfigure}
		}
	}
	for _, key := range splitList(c.args["delete"]) {
		if key != "tags" && key != "description" {
			return []simapi.Op{simapi.OpConfigure}
		}
	}
	m := c.machines[c.vmid()]
	if m == nil {
		return []simapi.Op{simapi.OpMark}
	}
	was := markerOf(m.config)
	switch now := markerOf(c.changed(m.config)); {
	case now == was:
		return []simapi.Op{simapi.OpConfigure}
	case now == "":
		return []simapi.Op{simapi.OpUnmark}
	}
	return []simapi.Op{simapi.OpMark}
}

// changed is what the request makes of a config's marker keys.
func (c *call) changed(config map[string]string) map[string]string {
	next := map[string]string{}
	for _, key := range []string{"tags", "description"} {
		next[key] = config[key]
		if v, given := c.args[key]; given {
			next[key] = v
		}
		if slices.Contains(splitList(c.args["delete"]), key) {
			next[key] = ""
		}
	}
	return next
}
