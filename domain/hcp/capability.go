package hcp

import "fmt"

// Capability is something a cluster may or may not be able to do. Tenants see
// the capabilities of a zone; a verb that needs one is refused before a job is
// made when it is absent.
type Capability string

const (
	CapReboot         Capability = "reboot"          // a provable restart; without it reboot is stop and start
	CapWatch          Capability = "watch"           // pushes changes
	CapConsole        Capability = "console"         // opens a screen
	CapSerialConsole  Capability = "serial_console"  // opens a serial line
	CapSPICEConsole   Capability = "spice_console"   // opens a screen for a SPICE viewer
	CapRDPConsole     Capability = "rdp_console"     // opens a screen for an RDP client
	CapSnapshot       Capability = "snapshot"        // sets a machine's state aside and brings it back
	CapResize         Capability = "resize"          // other sizes for a machine that is off, a larger disk at any time
	CapResizeLive     Capability = "resize_live"     // other sizes for a running machine
	CapPause          Capability = "pause"           // stops the processors, keeps the memory on the host
	CapSuspend        Capability = "suspend"         // writes the memory to disk and frees the host
	CapAdopt          Capability = "adopt"           // can take over a machine it did not make
	CapImageImport    Capability = "image_import"    // can bring an image file to the cluster
	CapDisks          Capability = "disks"           // extra disks
	CapPinHost        Capability = "pin_host"        // can be told the host
	CapAntiAffinity   Capability = "anti_affinity"   //
	CapUEFI           Capability = "uefi"            //
	CapGuestAddresses Capability = "guest_addresses" // tells the guest's addresses
	CapMigrate        Capability = "migrate"         // relocates a VM to another host
	CapDiskExport     Capability = "disk_export"     // can be the source of a move
	CapDiskImport     Capability = "disk_import"     // can be the target of a move
	CapClone          Capability = "clone"           // copies disks within the cluster
	CapCloneVolumes   Capability = "clone_volumes"   // also copies data volumes
	CapNICs           Capability = "nics"            // adds and removes NICs
	CapISO            Capability = "iso"             // boots from ISO images
	CapGrowLive       Capability = "grow_live"       // adds vCPUs or memory to a running VM, within its limits
	CapBootLog        Capability = "boot_log"        // keeps the output of the serial port
	CapSecureBoot     Capability = "secure_boot"     // enforces Secure Boot
	CapTPM            Capability = "tpm"             // provides a virtual TPM 2.0
	CapGPU            Capability = "gpu"             // passes GPUs through
	CapSubnets        Capability = "subnets"         // plugs NICs into OVN
	CapSecurityGroups Capability = "security_groups" // filters the traffic of NICs on a subnet's VLAN

	CapIndependentVolumes  Capability = "independent_volumes"   // keeps volumes that need no VM
	CapCopyVolumes         Capability = "copy_volumes"          // snapshots and clones a detached volume
	CapCopyAttachedVolumes Capability = "copy_attached_volumes" // also one that is in use, on some of its storage
	CapRevertSparesVolumes Capability = "revert_spares_volumes" // leaves detached volumes alone in a revert without memory
	CapEncryptedVolumes    Capability = "encrypted_volumes"     // encrypts a volume with a project's key

	CapLiveExport     Capability = "live_export"     // reads the disks of a running VM
	CapVolumeTransfer Capability = "volume_transfer" // reads and writes a detached volume
	CapChangeTracking Capability = "change_tracking" // reads only what has changed since a disk's last backup

	CapMigrateDisk    Capability = "migrate_disk"    // puts a VM's boot disk into another pool
	CapMigrateVolumes Capability = "migrate_volumes" // copies a detached volume to another pool
	CapHA             Capability = "ha"              // turns the hypervisor's high availability on for a VM
)

// CapabilityState says that a cluster has a capability, or why not.
type CapabilityState struct {
	Supported bool   `json:"supported"`
	Reason    string `json:"reason,omitempty"` // why not, or where only; for people
}

// Capabilities of a cluster; an absent key is not supported.
type Capabilities map[Capability]CapabilityState

// Has reports whether the capability is supported.
func (c Capabilities) Has(k Capability) bool { return c[k].Supported }

// inTenantsWords says of each capability what its absence means to a tenant.
var inTenantsWords = map[Capability]string{
	CapReboot:         "a reboot is performed as a stop followed by a start",
	CapWatch:          "changes made outside HCP are detected at the next inventory scan, not immediately",
	CapConsole:        "the graphical (VNC) console is not available",
	CapSerialConsole:  "the serial console is not available",
	CapSPICEConsole:   "the SPICE console is not available",
	CapRDPConsole:     "the RDP console is not available",
	CapSnapshot:       "snapshots are not supported",
	CapResize:         "VMs cannot be resized",
	CapResizeLive:     "vCPUs and memory can be changed only while the VM is stopped",
	CapPause:          "VMs cannot be paused",
	CapSuspend:        "VMs cannot be suspended to disk",
	CapAdopt:          "unmanaged VMs cannot be adopted",
	CapImageImport:    "images cannot be uploaded through HCP; operators must copy them manually",
	CapDisks:          "data volumes are not supported",
	CapPinHost:        "placement groups cannot select hosts",
	CapAntiAffinity:   "host anti-affinity is not supported",
	CapUEFI:           "UEFI images cannot boot",
	CapGuestAddresses: "guest IP addresses are not reported",
	CapMigrate:        "VMs cannot be migrated between hosts",
	CapDiskExport:     "disks cannot be copied out of a cluster",
	CapDiskImport:     "disks cannot be copied into a cluster",
	CapClone:          "VMs cannot be cloned",
	CapCloneVolumes:   "VMs with data volumes cannot be cloned",
	CapNICs:           "NICs cannot be added or removed",
	CapISO:            "VMs cannot boot from ISO images",
	CapGrowLive:       "vCPUs and memory cannot be added to a running VM",
	CapBootLog:        "boot logs are not available",
	CapSecureBoot:     "Secure Boot is not available",
	CapTPM:            "virtual TPMs are not available",
	CapGPU:            "GPUs are not available",
	CapSubnets:        "VMs cannot be attached to subnets with port security",
	CapSecurityGroups: "VMs with port security cannot join a subnet through a VLAN",

	CapIndependentVolumes:  "a volume can be used only by the VM that it was created for",
	CapCopyVolumes:         "volumes have no snapshots or clones",
	CapCopyAttachedVolumes: "a volume must be detached for a snapshot or a clone",
	CapRevertSparesVolumes: "a VM cannot be reverted without the volumes that were detached after the snapshot",
	CapEncryptedVolumes:    "volumes cannot be encrypted with a key",

	CapLiveExport:     "a VM must be stopped for a backup",
	CapVolumeTransfer: "detached volumes cannot be backed up or restored",
	CapChangeTracking: "every backup reads the whole disk",

	CapMigrateDisk:    "boot disks cannot be migrated to another storage class",
	CapMigrateVolumes: "volumes cannot be migrated to another storage class",
	CapHA:             "the hypervisor's high availability cannot be set through HCP",
}

// Offer is what a tenant sees of several places: what at least one can do, with the number
// of them where not all can, and why the rest cannot be had. The reasons of drivers are for
// operators: they may name hosts, pools and privileges. nil is a place nobody has looked at yet.
func Offer(places ...Capabilities) Capabilities {
	known, can := 0, map[Capability]int{}
	for _, p := range places {
		if p != nil {
			known++
		}
		for k, state := range p {
			if state.Supported {
				can[k]++
			}
		}
	}
	offer := make(Capabilities, len(inTenantsWords))
	for k, why := range inTenantsWords {
		switch n := can[k]; {
		case len(places) == 0:
			offer[k] = CapabilityState{Reason: "no cluster in the zone can run such VMs"}
		case known == 0:
			offer[k] = CapabilityState{Reason: "the zone's capabilities have not been probed yet"}
		case n == 0:
			offer[k] = CapabilityState{Reason: why}
		case n < known:
			offer[k] = CapabilityState{Supported: true, Reason: fmt.Sprintf("on %d of %d placement targets", n, known)}
		default:
			offer[k] = CapabilityState{Supported: true}
		}
	}
	return offer
}
