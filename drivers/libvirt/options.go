package libvirt

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// options of a cluster, from its registration.
type options struct {
	// pool (default "hcp") holds images, disks and seeds. When it is missing on a host,
	// it is made there as a directory pool at pool_path (default /var/lib/libvirt/hcp).
	pool, poolPath string
	// network (default "default") is for machines that name none; it is started when it is not active.
	network string
	// machine_bios (default pc) and machine_uefi (default q35)
	machineBIOS, machineUEFI string
	// machine is machine_bios by its short name
	// domain_type: auto (default: kvm where the host offers it), kvm, or qemu for emulation
	domainType string
	// cpuModel is a libvirt CPU mode or model; empty means host-model under KVM.
	cpuModel string
	// connectTimeout raises the limits for connecting to a host and for its health check.
	connectTimeout time.Duration
	migration      migrationOptions
	// hotplug defines new VMs so that vCPUs and memory can be added while they run.
	hotplug bool
	// ovnBridge is OVN's integration bridge on the hosts. Without it, the cluster has no NICs on OVN.
	ovnBridge string
	// rbdPools are the pools of type rbd that HCP uses. pool may be one of them.
	rbdPools []string
	// tracksChanges lets backups keep a dirty bitmap or an RBD snapshot of each disk.
	tracksChanges bool
}

func parseOptions(in map[string]string) (options, error) {
	o := options{pool: "hcp", poolPath: "/var/lib/libvirt/hcp", network: "default", machineBIOS: "pc", machineUEFI: "q35", domainType: "auto"}
	known := map[string]*string{"pool": &o.pool, "pool_path": &o.poolPath, "network": &o.network,
		"machine_bios": &o.machineBIOS, "machine_uefi": &o.machineUEFI, "domain_type": &o.domainType,
		"cpu_model": &o.cpuModel, "connect_timeout": new(string), "hotplug": new(string), "ovn_bridge": &o.ovnBridge,
		"migration_uri": new(string), "migration_addresses": new(string), "migration_tls": new(string), "rbd_pools": new(string),
		"track_changes": new(string), "machine": &o.machineBIOS, "concurrency": new(string)} // concurrency is the provider actor's
	for key, value := range in {
		dst, ok := known[key]
		if !ok {
			return o, badOption(key, fmt.Sprintf("unknown option; valid options are %s", strings.Join(sorted(known), ", ")))
		}
		if value == "" || strings.ContainsAny(value, "\x00\n<>&'\"") {
			return o, badOption(key, "it is empty or contains invalid characters")
		}
		*dst = value
	}
	if strings.Contains(o.pool, "/") {
		return o, badOption("pool", "it contains a slash")
	}
	if text, has := in["rbd_pools"]; has {
		for name := range strings.SplitSeq(text, ",") {
			if name = strings.TrimSpace(name); name == "" || strings.Contains(name, "/") || slices.Contains(o.rbdPools, name) {
				return o, badOption("rbd_pools", "it must list different libvirt pools, separated by commas")
			}
			o.rbdPools = append(o.rbdPools, name)
		}
	}
	if len(o.ovnBridge) > 15 || strings.ContainsAny(o.ovnBridge, "/: \t") {
		return o, badOption("ovn_bridge", "it must be the name of a bridge, such as br-int")
	}
	if !path.IsAbs(o.poolPath) || path.Clean(o.poolPath) != o.poolPath || o.poolPath == "/" {
		return o, badOption("pool_path", "it is not a clean absolute path")
	}
	if !slices.Contains([]string{"auto", "kvm", "qemu"}, o.domainType) {
		return o, badOption("domain_type", "it must be auto, kvm or qemu")
	}
	if text, has := in["connect_timeout"]; has {
		var err error
		if o.connectTimeout, err = time.ParseDuration(text); err != nil || o.connectTimeout < dialWithin {
			return o, badOption("connect_timeout", "it must be a duration of at least 5s, such as 20s")
		}
	}
	for _, key := range []string{"hotplug", "track_changes"} {
		if text, has := in[key]; has && text != "true" && text != "false" {
			return o, badOption(key, "it must be true or false")
		}
	}
	o.hotplug, o.tracksChanges = in["hotplug"] == "true", in["track_changes"] != "false"
	var err error
	o.migration, err = parseMigrationOptions(in)
	return o, err
}

func sorted(m map[string]*string) (keys []string) {
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

func badOption(key, why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_option", Message: "a cluster option is not valid: " + why,
		Fields: []hcp.FieldError{{Pointer: "/options/" + key, Reason: "invalid_option", Detail: why}}}
}
