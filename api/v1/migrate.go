package v1

// MigrateVM asks for the migration of a VM to another host of its cluster, or of its boot disk to another storage class.
type MigrateVM struct {
	ToHost string `json:"to_host,omitempty" maxLength:"253" doc:"Name of the target host. If it is omitted, HCP chooses one"`

	StorageClass string `json:"storage_class,omitempty" minLength:"1" maxLength:"63" doc:"Migrate the boot disk to this class instead"`
}

// MigrateVolume asks for the migration of a volume to another storage class of its cluster.
type MigrateVolume struct {
	StorageClass string `json:"storage_class" minLength:"1" maxLength:"63" doc:"One of the storage classes of the volume's cluster"`
}

// SetHA turns the hypervisor's own high availability on or off for a VM.
type SetHA struct {
	Enabled bool `json:"enabled"`
}
