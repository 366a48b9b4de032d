package proxmox

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/drivers/internal/settings"
)

// insecureOption is the only way to talk to a server whose certificate nobody checked.
const insecureOption = "INSECURE_ACCEPT_ANY_CERTIFICATE"

// options of a cluster, from its registration.
type options struct {
	// vmid_first and vmid_last (default 100000 to 999999) are the ids of machines that
	// HCP makes. Nobody else should make machines there.
	vmidFirst, vmidLast int
	// storage takes full copies, blank disks and imported images; empty: that of the image,
	// or the first that can hold disks.
	storage string
	// seed_storage (default "local") takes the small disc with a machine's first-boot data. With
	// "none" Proxmox makes one itself, which cannot carry user data.
	seedStorage string
	// import_storage takes uploaded images until they are a template; empty: the first that can.
	importStorage string
	// iso_storage (default: seed_storage) takes imported ISO images.
	isoStorage string
	// hotplug defines new VMs so that they can grow while they run.
	hotplug bool
	// bridge (default "vmbr0") is for machines that name no network.
	bridge string
	// pool is the resource pool of new machines when a zone names none.
	pool string
	// nodes (comma-separated) are where machines may be made; empty: everywhere.
	nodes []string
	// clone is auto (default: linked where the storage can do it), linked or full.
	clone string
	// cpu_type (default x86-64-v2-AES) is the CPU type of machines from imported images and files.
	cpuType string
	// clones_per_image (default 2) and clones_per_storage (default 4) run at once.
	clonesPerImage, clonesPerStorage int
	// firewall_delay (default 15, in seconds) is how long a node may take to enforce a change of a VM's firewall.
	firewallDelay time.Duration
	// unfiltered_migration allows live migrations of VMs with port security.
	allowsUnfilteredMigration bool

	isInsecure bool
}

// noSeedStorage as seed_storage leaves the seed to Proxmox.
const noSeedStorage = "none"

var (
	storageName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]*[A-Za-z0-9]$`)
	bridgeName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,14}(:[0-9]{1,4})?$`)
	poolName    = regexp.MustCompile(`^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+){0,2}$`)
	cpuTypeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	dnsLabel    = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$`)
)

func parseOptions(in map[string]string) (options, error) {
	o := options{vmidFirst: 100_000, vmidLast: 999_999, seedStorage: "local", bridge: "vmbr0", clone: "auto",
		cpuType: "x86-64-v2-AES", clonesPerImage: 2, clonesPerStorage: 4}
	hotplug, unfiltered, firewallDelay := "false", "false", 15
	known := map[string]settings.Option{
		"vmid_first":         number(&o.vmidFirst, 100, 999_999_999),
		"vmid_last":          number(&o.vmidLast, 100, 999_999_999),
		"storage":            text(&o.storage, storageName),
		"seed_storage":       text(&o.seedStorage, storageName),
		"import_storage":     text(&o.importStorage, storageName),
		"iso_storage":        text(&o.isoStorage, storageName),
		"hotplug":            settings.OneOf(&hotplug, "true", "false"),
		"bridge":             text(&o.bridge, bridgeName),
		"pool":               text(&o.pool, poolName),
		"clone":              settings.OneOf(&o.clone, "auto", "linked", "full"),
		"cpu_type":           text(&o.cpuType, cpuTypeName),
		"clones_per_image":   number(&o.clonesPerImage, 1, 100),
		"clones_per_storage": number(&o.clonesPerStorage, 1, 100),
		"nodes": func(v string) string {
			for name := range strings.SplitSeq(v, ",") {
				if name = strings.TrimSpace(name); !dnsLabel.MatchString(name) {
					return "it must be a comma-separated list of node names without domains"
				}
				o.nodes = append(o.nodes, name)
			}
			return ""
		},
		"firewall_delay":       number(&firewallDelay, 1, 300),
		"unfiltered_migration": settings.OneOf(&unfiltered, "true", "false"),
		insecureOption:         settings.Yes(&o.isInsecure),
	}
	err := settings.Parse(in, known)
	o.isoStorage, o.hotplug = cmp.Or(o.isoStorage, o.seedStorage), hotplug == "true"
	o.firewallDelay, o.allowsUnfilteredMigration = time.Duration(firewallDelay)*time.Second, unfiltered == "true"
	if err == nil && o.vmidLast-o.vmidFirst < 9 {
		err = settings.BadOption("vmid_last", "the range from vmid_first to vmid_last must contain at least ten IDs")
	}
	return o, err
}

func number(dst *int, low, high int) func(string) string {
	return func(v string) string {
		n, err := strconv.Atoi(v)
		if err != nil || n < low || n > high {
			return fmt.Sprintf("it must be an integer from %d to %d", low, high)
		}
		*dst = n
		return ""
	}
}

func text(dst *string, form *regexp.Regexp) func(string) string {
	return func(v string) string {
		if !form.MatchString(v) {
			return "it contains invalid characters"
		}
		*dst = v
		return ""
	}
}

// isOurs reports whether an id is in the range of the machines that HCP makes.
func (o options) isOurs(vmid int) bool { return vmid >= o.vmidFirst && vmid <= o.vmidLast }

// allows reports whether machines may be made on the node.
func (o options) allows(node string) bool { return len(o.nodes) == 0 || slices.Contains(o.nodes, node) }

// network returns the provider network, or the default bridge for an empty name.
func (o options) network(name string) string { return cmp.Or(name, o.bridge) }

// copyTo is where a copy of a template's disk goes, and whether it takes a full one.
func (o options) copyTo(from disk) (storage string, isFull bool) {
	if o.storage != "" && o.storage != from.storage() && o.clone != "linked" {
		return o.storage, true
	}
	return from.storage(), o.clone == "full"
}
