package hcp

const (
	// VerbClusterOrphanVolumes asks the owner of a cluster for its OrphanVolumes.
	VerbClusterOrphanVolumes Verb = "cluster.orphan_volumes"
	// VerbDisownVolume makes a VM ignore a volume that is stored under its ID, and that it has no record of. It would
	// otherwise take that volume for one that was created late.
	VerbDisownVolume Verb = "vm.disown_volume"
)

// OrphanVolume is a volume that HCP created on a cluster, and that the store has no record of.
type OrphanVolume struct {
	ID         VolumeID `json:"id"`
	Home       VMID     `json:"home" doc:"The ID under which the hypervisor stores it. It is that of the VM that it was created for, if any"`
	SizeGiB    int      `json:"size_gib"`
	Storage    string   `json:"storage" doc:"Where it is, in the terms of the driver"`
	Class      string   `json:"storage_class,omitempty"`
	AttachedTo string   `json:"attached_to,omitempty" doc:"The provider ID of the VM that has it attached"`
	Marker     VMID     `json:"marker,omitempty" doc:"The ownership marker of that VM"`
	Key        string   `json:"key,omitempty" doc:"The ID of the key that it is encrypted with"`
	IsKeyLost  bool     `json:"key_lost,omitempty" doc:"HCP lacks that key, or the version of it that opens the volume"`
}

// DuplicateVolume is a recorded volume whose name several pools have.
type DuplicateVolume struct {
	ID    VolumeID `json:"id"`
	Pools []string `json:"pools"`
}

// OrphanVolumes is the result of searching a cluster's storage.
type OrphanVolumes struct {
	Items []OrphanVolume `json:"items" nullable:"false"`
	// Duplicates are how a migration that a restored store does not know of shows, if it has kept its source.
	Duplicates []DuplicateVolume `json:"duplicates,omitempty" doc:"The volumes that HCP has a record of, and that several pools have"`
	// Unread names what could not be searched, so that Items may be incomplete.
	Unread []string `json:"unread,omitempty" doc:"The hosts and storages that could not be searched"`
	// Error says why there was no search.
	Error string `json:"error,omitempty" doc:"Why the cluster could not be searched at all"`
}

// IsReleased reports whether the volume was left to a VM without a marker on purpose. Only HCP can open an encrypted one.
func (v OrphanVolume) IsReleased() bool { return v.AttachedTo != "" && v.Marker == "" && v.Key == "" }
