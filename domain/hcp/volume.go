package hcp

import (
	"slices"
	"time"
)

// VolumeID names a data volume, and is its name on the hypervisor.
type VolumeID string

// KindVolume is the prefix of its id.
const KindVolume IDKind = "vol"

// VolumeState is how a volume was seen last.
type VolumeState string

const (
	VolumeCreating VolumeState = "creating" // its create has not ended
	VolumeAttached VolumeState = "attached"
	VolumeDetached VolumeState = "detached"
	VolumeMissing  VolumeState = "missing" // a healthy hypervisor says that it has none of that name
	VolumeUnknown  VolumeState = "unknown" // a call about it ended, and nobody knows how
)

// VolumeStates lists them.
func VolumeStates() []VolumeState {
	return []VolumeState{VolumeCreating, VolumeAttached, VolumeDetached, VolumeMissing, VolumeUnknown, VolumeDeleting, VolumeError}
}

// Volume is one data volume as its VM's actor stores it. It belongs to the VM for
// which it was made, also when that is deleted, unless it is borrowed.
type Volume struct {
	ID        VolumeID    `json:"id"`
	Name      string      `json:"name"` // unique among the volumes of its VM
	SizeGiB   int         `json:"size_gib"`
	State     VolumeState `json:"state"`
	CreatedAt time.Time   `json:"created_at"`
	// GrowTo is the size that live jobs ask for; it counts before it is there.
	GrowTo int `json:"grow_to,omitempty"`
	// LeftOn is a machine that may still use the volume: it lost the VM's marker to
	// somebody, and HCP left it alone. Operators only.
	LeftOn *ProviderRef `json:"left_on,omitempty"`
	// Storage is where the driver last found the volume. Operators only.
	Storage string `json:"storage,omitempty"`
	// Class is the storage class of a volume that a restore or a clone has made, and Pool what that meant on its cluster
	// then. Only operators see Pool.
	Class string `json:"class,omitempty"`
	Pool  string `json:"pool,omitempty"`
	// MigratedTo is the storage class to which an operator has migrated the volume.
	MigratedTo string `json:"migrated_to,omitempty"`
	// Leftover and IsInDoubt are as in StoredVolume. Operators only.
	Leftover  string `json:"leftover,omitempty"`
	IsInDoubt bool   `json:"is_in_doubt,omitempty"`
	// Home is set if the volume is an independent one that the VM has borrowed. It is the ID under which the hypervisor
	// stores the volume.
	Home       VMID      `json:"home,omitempty"`
	BorrowedAt time.Time `json:"borrowed_at,omitzero"`
	// CopyID and Origin are as in VM. CopyID is the ID under which the hypervisor stores the volume.
	CopyID VMID      `json:"copy_id,omitempty"`
	Origin ClusterID `json:"origin,omitempty"`
	// Key is the ID of the key of an encrypted volume.
	Key string `json:"key,omitempty"`
}

// Counts is the size that a volume counts as, in GiB.
func (v Volume) Counts() int { return max(v.SizeGiB, v.GrowTo) }

// MaxVolumes is how many data volumes one VM may have: what every disk bus takes
// beside the boot disk.
const MaxVolumes = 14

// MaxVolumeGiB is the largest volume that may be asked for.
const MaxVolumeGiB = 64 << 10

// VolumeGiB is what the VM's own volumes count as together.
func (v VM) VolumeGiB() (sum int) {
	for _, one := range v.Volumes {
		if !one.IsBorrowed() {
			sum += one.Counts()
		}
	}
	return sum
}

// ClaimedVolumeGiB is the part of VolumeGiB that is in the cluster's default storage, whose capacity VMs share.
func (v VM) ClaimedVolumeGiB() (sum int) {
	for _, one := range v.Volumes {
		if !one.IsBorrowed() && one.Class == "" {
			sum += one.Counts()
		}
	}
	return sum
}

// attached counts the volumes that are on the machine, and their GiB.
func (v VM) attached() (n, gib int) {
	for _, one := range v.Volumes {
		if one.State == VolumeAttached {
			n, gib = n+1, gib+one.SizeGiB
		}
	}
	return n, gib
}

// VolumeAt is the index of a volume by its id; -1: there is none.
func (v VM) VolumeAt(id VolumeID) int {
	return slices.IndexFunc(v.Volumes, func(one Volume) bool { return one.ID == id })
}

// FindVolume finds one by its id or its name.
func (v VM) FindVolume(idOrName string) (Volume, error) {
	var named []VolumeID
	for _, one := range v.Volumes {
		if string(one.ID) == idOrName {
			return one, nil
		} else if one.Name == idOrName {
			named = append(named, one.ID)
		}
	}
	switch len(named) {
	case 0:
		return Volume{}, NotFound("volume on this VM").
			WithHint("list the project's volumes to find it; hcpctl volume attach --move takes a detached volume from another VM")
	case 1:
		return v.Volumes[v.VolumeAt(named[0])], nil
	}
	return Volume{}, AmbiguousVolume(named)
}

// KeptHolds is what a VM without a machine still counts as: the volumes it left.
func (v VM) KeptHolds() map[Resource]int64 {
	if gib := v.VolumeGiB(); gib > 0 {
		return map[Resource]int64{ResourceStorageGiB: int64(gib)}
	}
	return nil
}

// VolumeView is the tenant's sight of a volume.
type VolumeView struct {
	ID        VolumeID    `json:"id"`
	Name      string      `json:"name"`
	SizeGiB   int         `json:"size_gib"`
	State     VolumeState `json:"state" enum:"creating,attached,detached,missing,unknown,deleting,error"`
	Serial    string      `json:"serial" doc:"Serial number of the disk as seen by the guest"`
	VM        VMID        `json:"vm" doc:"The VM that has the volume. It is empty, like vm_name and vm_state, for an independent volume that no VM has"`
	VMName    string      `json:"vm_name"`
	VMState   State       `json:"vm_state" enum:"creating,starting,running,stopping,stopped,restarting,deleting,deleted,error,unknown,paused,suspended,binned,"`
	CreatedAt time.Time   `json:"created_at"`

	Zone        string `json:"zone,omitempty"`
	Independent bool   `json:"independent,omitempty" doc:"The volume is a resource of its own. Otherwise it belongs to its VM"`
	// The remaining fields are set for an independent volume, except in the lists of a VM's volumes. A restored volume
	// can have a StorageClass too.
	StorageClass string             `json:"storage_class,omitempty"`
	Description  string             `json:"description,omitempty"`
	Labels       *map[string]string `json:"labels,omitempty"` // It is a pointer so that VolumeView stays comparable.
	Activity     JobKind            `json:"activity,omitempty" doc:"The kind of the volume's running job"`
	LastJob      *LastJob           `json:"last_job,omitempty"`

	// MigratedTo leaves StorageClass as it was, because a client that declares a class would replace the volume.
	MigratedTo string `json:"migrated_to,omitempty" doc:"The storage class to which an operator has migrated the volume"`

	DeletionProtection bool `json:"deletion_protection,omitempty" doc:"While true, delete requests are rejected"`

	Key string `json:"key,omitempty" doc:"The ID of the key that the volume is encrypted with"`

	Health        Health `json:"health,omitempty" enum:"ok,degraded,failing,unknown" doc:"Whether the volume does its job"`
	HealthReason  string `json:"health_reason,omitempty" doc:"Why the health is not ok: the type of the worst condition, or a word for the state"`
	HealthMessage string `json:"health_message,omitempty" doc:"The reason as a sentence"`
}

// VolumeViews shows the volumes of a VM, the oldest first.
func (k Known) VolumeViews() []VolumeView {
	state := k.state()
	views := make([]VolumeView, 0, len(k.VM.Volumes))
	var ofVM Assessment
	if !k.Reachable() {
		ofVM = unreachable
	}
	for _, v := range k.VM.Volumes {
		views = append(views, VolumeView{ID: v.ID, Name: v.Name, SizeGiB: v.SizeGiB, State: v.State, Serial: VolumeSerial(string(v.ID)),
			VM: k.VM.ID, VMName: k.VM.Name, VMState: state, CreatedAt: v.CreatedAt, Zone: k.VM.ZoneName, Independent: v.IsBorrowed(),
			StorageClass: v.Class, MigratedTo: v.MigratedTo, Key: v.Key})
		views[len(views)-1].SetHealth(ofVM)
	}
	return views
}

// VolumeSerial is the serial number with which the guest sees the volume that a
// hypervisor knows by that name: its last 20 characters, which is all that every disk
// bus takes. In Linux the disk is then a link in /dev/disk/by-id that ends in it.
func VolumeSerial(name string) string { return name[max(len(name)-20, 0):] }
