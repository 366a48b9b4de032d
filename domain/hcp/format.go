package hcp

// Format names a way of writing data that earlier releases cannot read. HCP reads every
// format it knows, but writes one only after all nodes support it.
type Format string

// FormatShortVolumeNames gives new data volumes names that fit every Proxmox VE storage.
const FormatShortVolumeNames Format = "short-volume-names"

// FormatInstallationID means that every new ownership marker has the installation ID beside it, so
// a newer marker without one is not ours. Earlier releases ignore the ID, so it is always written.
const FormatInstallationID Format = "installation-id"

// FormatOwnerOverride allows Cluster.Override. Earlier releases would keep routing to the default owner.
const FormatOwnerOverride Format = "owner-override"

// FormatResources allows resources of the registered kinds. Earlier releases would take their jobs for those of VMs.
const FormatResources Format = "resources"

// FormatMetering means that every change of a metered state is in an event. Earlier releases do not write that state.
const FormatMetering Format = "metering"

// FormatStoredBytes allows usage intervals with the bytes that a bucket holds. Earlier releases would go on metering the
// last measurement.
const FormatStoredBytes Format = "stored-bytes"

// FormatHostMaintenance allows cordons and migration jobs. Earlier releases would place VMs on a cordoned host.
const FormatHostMaintenance Format = "host-maintenance"

// FormatVMMoves allows VM.Counterpart. Earlier releases would drop it when they write the VM.
const FormatVMMoves Format = "vm-moves"

// FormatVMCopies allows clone, rebuild and capture jobs, and images that belong to a project. Earlier releases would
// show such an image to other projects.
const FormatVMCopies Format = "vm-copies"

// FormatVMDevices allows ISO images, NIC changes, Secure Boot, TPMs and GPUs. Earlier releases would drop them when
// they write the VM, the image or the flavor.
const FormatVMDevices Format = "vm-devices"

// FormatCompactRows allows compressed bodies, and one row for all quota holds of a resource. Earlier releases cannot read them.
const FormatCompactRows Format = "compact-rows"

// FormatBackupRecovery allows locked and imported backups, and schedules that select or change their sources. Earlier
// releases would delete such a backup, and apply one retention to all sources.
const FormatBackupRecovery Format = "backup-recovery"

// FormatVMRestores allows restores in place, and volumes whose serial number is not derived from their ID. Earlier
// releases would drop both when they write the VM.
const FormatVMRestores Format = "vm-restores"

// FormatScopedKeys allows storage keys that are read-only or limited to one bucket. Earlier releases would give such a
// key full access.
const FormatScopedKeys Format = "scoped-storage-keys"

// FormatCopyIDs allows VM.CopyID and Volume.CopyID. Earlier releases would not find the files of a moved VM.
const FormatCopyIDs Format = "copy-ids"

// FormatStorageMigration allows the jobs that migrate a disk or set high availability. Earlier releases cannot run them,
// and would drop a migrated volume's storage class.
const FormatStorageMigration Format = "storage-migration"

// FormatDeletionProtection allows the deletion protection of registered kinds. Earlier releases would ignore it.
const FormatDeletionProtection Format = "deletion-protection"

// FormatScopedNames allows resources of one kind to share a name if they have different parents. Earlier releases would
// take any of them for the one with that name.
const FormatScopedNames Format = "scoped-names"

// FormatRuleLists allows security group rules with lists, ICMP types and further protocols. Earlier releases would fail
// to apply the rule's group, or allow all ICMP types.
const FormatRuleLists Format = "rule-lists"

// FormatPoolSelection allows default IP pools, and pools that are limited to projects. Earlier releases would let every
// project use such a pool.
const FormatPoolSelection Format = "pool-selection"

// FormatDeniedDestinations allows the network provider's options denied_destinations and allowed_destinations. Earlier
// releases would refuse to use the provider.
const FormatDeniedDestinations Format = "denied-destinations"

// FormatVMFirewalls allows VMs with port security on the VLAN of a subnet. Earlier releases would not filter their traffic.
const FormatVMFirewalls Format = "vm-firewalls"

// FormatFlowFlush allows the provider's rows that end the flows of a removed target. Earlier releases would remove those
// rows as drift, and so end the flows of all targets.
const FormatFlowFlush Format = "flow-flush"

// FormatProjectAccess allows role bindings that are limited to one resource, and service accounts that belong to a project.
// Earlier releases would ignore such a binding, and let such an account have roles elsewhere.
const FormatProjectAccess Format = "project-access"

// FormatServiceNetworks allows Network.ServicesOnly. Earlier releases would let tenants use such a network.
const FormatServiceNetworks Format = "service-networks"

// FormatEncryptedVolumes allows volumes that are encrypted with a key. Earlier releases would not find their disks, and
// would drop the key when they write a VM.
const FormatEncryptedVolumes Format = "encrypted-volumes"

// FormatChangeTracking allows backups that read only what has changed. Earlier releases would take the changes for the
// whole disk, and could not grow a disk whose bitmap a crash has left incomplete.
const FormatChangeTracking Format = "change-tracking"

// FormatCustomEvents allows the events that projects publish. Earlier releases would deliver them without their content.
const FormatCustomEvents Format = "custom-events"

// FormatKafka allows the cursor that keeps events until Kafka has them. Earlier releases would purge those events.
const FormatKafka Format = "kafka"

// FormatRegions allows an installation to be a region of a cloud. Earlier releases would change identities without
// telling the other regions, and would admit a user who is disabled in this region.
const FormatRegions Format = "regions"

// FormatImageReplicas allows copies of an image file on further nodes. Earlier releases would delete such a copy, and drop
// it from the image's record.
const FormatImageReplicas Format = "image-replicas"

// FormatZoneSpread allows placement groups with RuleZoneAntiAffinity. Earlier releases would take that rule for affinity.
const FormatZoneSpread Format = "zone-spread"

// FormatKeyVersionGaps allows a vault key whose version numbers skip some. Earlier releases would take the key for damaged,
// and would lose its numbers in a rotation.
const FormatKeyVersionGaps Format = "key-version-gaps"

// FormatRevocationJournal says that every node journals its revocations. Earlier releases would leave gaps that nobody notices.
const FormatRevocationJournal Format = "revocation-journal"

// FormatShareBackups allows backups and schedules of shares, and shares from backups. Earlier releases would take such a backup
// for that of a VM, and would create such a share empty.
const FormatShareBackups Format = "share-backups"

// Formats lists the formats that this release supports. A format is never removed from the list.
func Formats() []Format {
	return []Format{
		FormatBackupRecovery,
		FormatChangeTracking,
		FormatCompactRows,
		FormatCopyIDs,
		FormatCustomEvents,
		FormatDeletionProtection,
		FormatDeniedDestinations,
		FormatEncryptedVolumes,
		FormatFlowFlush,
		FormatHostMaintenance,
		FormatImageReplicas,
		FormatInstallationID,
		FormatKafka,
		FormatKeyVersionGaps,
		FormatMetering,
		FormatOwnerOverride,
		FormatPoolSelection,
		FormatProjectAccess,
		FormatRegions,
		FormatResources,
		FormatRevocationJournal,
		FormatRuleLists,
		FormatScopedKeys,
		FormatScopedNames,
		FormatServiceNetworks,
		FormatShareBackups,
		FormatShortVolumeNames,
		FormatStorageMigration,
		FormatStoredBytes,
		FormatVMCopies,
		FormatVMDevices,
		FormatVMFirewalls,
		FormatVMMoves,
		FormatVMRestores,
		FormatZoneSpread,
	}
}
