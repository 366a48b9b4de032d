package simapi

// Target is the part that all requests on one machine share.
type Target struct {
	ID string `json:"id"`
	// ExpectMarker, when set, makes the call a refusal (409 foreign) unless the machine
	// carries it. The check and the effect are one: nobody comes between.
	ExpectMarker string `json:"expect_marker,omitempty"`
	// KeysChecked must be set to open or close the encrypted volumes of the machine. See CodeEncrypted.
	KeysChecked bool `json:"keys_checked,omitempty"`
}

// DeleteRequest destroys a machine with its disks, except the data volumes of HCP.
type DeleteRequest struct {
	Target
	// KeepForeignDisks also spares the disks that were added after the machine got its marker.
	KeepForeignDisks bool `json:"keep_foreign_disks,omitempty"`
}

// CloneRequest makes a machine. It is not idempotent: a second clone with the same
// name is a second machine. Marker and machine come into being together.
type CloneRequest struct {
	ID        string   `json:"id,omitempty"` // empty: the cluster picks one
	Name      string   `json:"name"`
	Marker    string   `json:"marker,omitempty"`
	Host      string   `json:"host,omitempty"` // empty: the host with most free memory
	Image     string   `json:"image"`
	Firmware  string   `json:"firmware,omitempty"`
	VCPUs     int      `json:"vcpus"`
	MemoryMiB int      `json:"memory_mib"`
	DiskGiB   int      `json:"disk_gib"`
	Hostname  string   `json:"hostname,omitempty"`
	Networks  []string `json:"networks,omitempty"`
	Addresses []string `json:"addresses,omitempty"` // fixed ones, by position in Networks; "" is none
	SSHKeys   []string `json:"ssh_keys,omitempty"`
	UserData  []byte   `json:"user_data,omitempty"` // base64

	Installation string   `json:"installation,omitempty"`
	Blank        bool     `json:"blank,omitempty"` // Image is ignored.
	MACs         []string `json:"macs,omitempty"`
	Platform
}

// SizeRequest is the body of configure (any of the three; the machine may run only
// if nothing changes) and of resize (the same, and refused as already_so when nothing changes).
type SizeRequest struct {
	Target
	VCPUs     int `json:"vcpus,omitempty"`
	MemoryMiB int `json:"memory_mib,omitempty"`
	DiskGiB   int `json:"disk_gib,omitempty"`
	// Live lets resize change the vCPUs and the memory of a running machine. Its disk
	// may grow at any time.
	Live bool `json:"live,omitempty"`
}

// MigrateRequest is the body of migrate and check_migration.
type MigrateRequest struct {
	Target
	Host string `json:"host"`
	Pool string `json:"pool,omitempty"` // If it is set, the boot disk goes there, and the machine stays on its host.
}

// SnapshotRequest is the body of snapshot, revert and delete_snapshot.
type SnapshotRequest struct {
	Target
	Snapshot string `json:"snapshot"`
	Memory   bool   `json:"memory,omitempty"` // snapshot: with the memory, if the machine runs
	// Spare has the volumes that a revert does not attach again. The pointer keeps the request comparable.
	Spare *[]string `json:"spare,omitempty"`
}

// VolumeRequest is the body of attach and detach.
type VolumeRequest struct {
	Target
	Volume string `json:"volume"`
	// Of a volume with two copies, attach takes the one in Pool, or the one that is not in NotPool.
	Pool    string `json:"pool,omitempty"`
	NotPool string `json:"not_pool,omitempty"`
}

// CreateVolumeRequest makes a volume where the machine can reach it, if one is named.
type CreateVolumeRequest struct {
	Target
	Volume string `json:"volume"` // its id, chosen by the caller
	GiB    int    `json:"gib"`
	Owner  string `json:"owner,omitempty"`
	Serial string `json:"serial,omitempty"`
	Pool   string `json:"pool,omitempty"`

	Header VolumeHeader `json:"header,omitzero"`
}

// DeleteVolumeRequest removes a volume that is not attached and that no snapshot needs.
type DeleteVolumeRequest struct {
	Volume string `json:"volume"`
	Pool   string `json:"pool,omitempty"` // If it is set, only the copy in that pool is deleted.
}

// GrowVolumeRequest makes an attached volume larger.
type GrowVolumeRequest struct {
	VolumeRequest
	GiB int `json:"gib"`
}

// VolumesRequest asks for the volumes that were made for a VM of HCP, attached or not.
type VolumesRequest struct {
	Owner string `json:"owner"`
}

// ConsoleRequest is the body of open_console (Console is the id the caller chose), view_console and close_console.
type ConsoleRequest struct {
	Target
	Console string `json:"console"`
}

// ImportImageRequest registers an image. The sim keeps its digest, not its bytes;
// the same name with the same digest again is no error.
type ImportImageRequest struct {
	Name   string `json:"name"`
	SHA256 string `json:"sha256"`
	Size   int64  `json:"size"`
}

// MarkRequest changes the marker of a machine, which carries Was until now ("" for
// none) and Marker afterwards. One that carries Marker already is refused as
// exists, one with another marker as foreign.
type MarkRequest struct {
	ID     string `json:"id"`
	Was    string `json:"was,omitempty"`
	Marker string `json:"marker"`

	Installation string `json:"installation,omitempty"`
}

// FindRequest asks for every machine with that marker on all hosts.
type FindRequest struct {
	Marker string `json:"marker"`
}

// ListRequest pages through all machines in the order of their ids as text.
type ListRequest struct {
	After string `json:"after,omitempty"`
	Limit int    `json:"limit,omitempty"` // 1..1000, 1000 when absent
	// Since is the Version of an earlier response. If it is still current, the response has no VMs.
	Since string `json:"since,omitempty"`
}

type TaskRequest struct {
	ID string `json:"id"`
}

type LoginRequest struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

// Answers of the API.
type (
	TaskAnswer struct {
		Task Task `json:"task"`
	}
	LoginAnswer struct {
		Token string `json:"token"` // goes into the header TokenHeader of all other calls
	}
	// MachinesAnswer answers list and find. Unreached names hosts that did not answer.
	MachinesAnswer struct {
		Machines  []Machine `json:"machines"`
		Next      string    `json:"next,omitempty"` // the After of the next page; empty: that was all
		Unreached []string  `json:"unreached,omitempty"`
		Version   string    `json:"version,omitempty"` // of the inventory; only on the first page of a list
	}
	VolumesAnswer struct {
		Volumes []Volume `json:"volumes"`
	}
	ClusterAnswer struct {
		Version string  `json:"version"`
		Now     int64   `json:"now_ms"` // the cluster's clock, Unix milliseconds
		Hosts   []Host  `json:"hosts"`
		Images  []Image `json:"images"`
	}
)

// TokenHeader carries the session's token.
const TokenHeader = "Sim-Token"
