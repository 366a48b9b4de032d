package simapi

import "fmt"

// Power of a machine.
const (
	Running   = "running"
	Stopped   = "stopped"
	Paused    = "paused"
	Suspended = "suspended"
)

// Machine is one virtual machine as the API shows it.
type Machine struct {
	ID        string     `json:"id"` // digits; unique among what lives now
	Name      string     `json:"name"`
	Marker    string     `json:"marker,omitempty"` // the VM id of HCP; empty: not made by HCP
	Host      string     `json:"host"`
	Power     string     `json:"power"`
	VCPUs     int        `json:"vcpus"`
	MemoryMiB int        `json:"memory_mib"`
	DiskGiB   int        `json:"disk_gib"` // the boot disk
	Image     string     `json:"image,omitempty"`
	Firmware  string     `json:"firmware,omitempty"`
	Hostname  string     `json:"hostname,omitempty"`
	SSHKeys   int        `json:"ssh_keys,omitempty"`         // how many came with the seed
	UserData  string     `json:"user_data_sha256,omitempty"` // digest of the bytes of the seed
	Boots     int        `json:"boots,omitempty"`
	Volumes   []string   `json:"volumes,omitempty"`    // attached ones, apart from the boot disk
	VolumeGiB []int      `json:"volume_gib,omitempty"` // their sizes, in the same order
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	Current   string     `json:"current,omitempty"` // the snapshot that the present state descends from
	Lock      *Lock      `json:"lock,omitempty"`    // a task is at work on it
	Addresses []string   `json:"addresses,omitempty"`

	Installation  string `json:"installation,omitempty"`    // written and removed with Marker
	HostBoot      string `json:"host_boot,omitempty"`       // changes when its host reboots
	IOError       bool   `json:"io_error,omitempty"`        // paused because a write failed
	HAManaged     bool   `json:"ha_managed,omitempty"`      // under the hypervisor's high availability
	StoppedByHost bool   `json:"stopped_by_host,omitempty"` // shut down by its host before a reboot
	PanickedAt    int64  `json:"panicked_at,omitempty"`     // ms; of the guest's last kernel panic

	Pool string `json:"pool,omitempty"` // of the boot disk, once it has been migrated

	Retired bool     `json:"retired,omitempty"` // power_on is refused
	MACs    []string `json:"macs,omitempty"`
	Export  Export   `json:"export,omitzero"`
	Platform
	Devices
}

// Lock names the task that works on a machine.
type Lock struct {
	Task string `json:"task"`
	Op   Op     `json:"op"`
}

// Snapshot holds what a revert brings back.
type Snapshot struct {
	Name      string `json:"name"`
	VCPUs     int    `json:"vcpus"`
	MemoryMiB int    `json:"memory_mib"`
	DiskGiB   int    `json:"disk_gib"`

	Marker  string   `json:"marker,omitempty"`
	Volumes []string `json:"volumes,omitempty"` // that were attached
	Parent  string   `json:"parent,omitempty"`
	TakenAt int64    `json:"taken_at,omitempty"` // Unix milliseconds
	Memory  bool     `json:"memory,omitempty"`   // it was taken of a running machine, with its memory
	Devices
}

// Volume is a disk apart from the boot disk.
type Volume struct {
	ID      string `json:"id"`
	GiB     int    `json:"gib"`
	Machine string `json:"machine,omitempty"` // where it is attached
	// Owner is the VM id of HCP for which it was made. Such a volume outlives its
	// machine; one without goes with it, but see DeleteRequest.
	Owner  string `json:"owner,omitempty"`
	Serial string `json:"serial,omitempty"` // as the guest sees it
	// Pool is empty for the default storage. Every host can access every pool.
	Pool string `json:"pool,omitempty"`
	// CopyPool has a second copy of the volume.
	CopyPool string `json:"copy_pool,omitempty"`
	// Lost hides it from the lists of volumes, as if its file had been moved away. A machine keeps it attached.
	Lost bool `json:"lost,omitempty"`
	// Header is empty unless the volume counts as encrypted. The simulator only keeps it.
	Header VolumeHeader `json:"header,omitzero"`
}

// CodeEncrypted refuses to start, stop, suspend or revert a machine with an encrypted volume, unless Target.KeysChecked is
// set. A driver thus reads the headers only where there are any.
const CodeEncrypted = "encrypted"

// VolumeHeader is the wrapped passphrase of an encrypted volume.
type VolumeHeader struct {
	Key        string `json:"key"`
	Ciphertext string `json:"ciphertext"`
}

// Image is something a machine can be cloned from.
type Image struct {
	Ref    string `json:"ref"`
	SHA256 string `json:"sha256,omitempty"`
	Size   int64  `json:"size,omitempty"`
}

// Host is one host of the cluster; Used counts memory and disk of all its machines.
type Host struct {
	Name      string `json:"name"`
	Down      bool   `json:"down,omitempty"`
	VCPUs     int64  `json:"vcpus"`
	MemoryMiB int64  `json:"memory_mib"`
	DiskGiB   int64  `json:"disk_gib"`
	Used      Sizes  `json:"used"`

	Maintenance bool `json:"maintenance,omitempty"` // it takes no new machines
	Reboots     int  `json:"reboots,omitempty"`
}

// Sizes is an amount of compute.
type Sizes struct {
	VCPUs     int64 `json:"vcpus"`
	MemoryMiB int64 `json:"memory_mib"`
	DiskGiB   int64 `json:"disk_gib"`
}

// States of a Task.
const (
	TaskRunning = "running"
	TaskDone    = "done"
	TaskFailed  = "failed"
)

// Task is one piece of work of the hypervisor.
type Task struct {
	ID      string `json:"id"`
	Op      Op     `json:"op"`
	Machine string `json:"machine,omitempty"`
	State   string `json:"state"`
	Error   *Error `json:"error,omitempty"` // when failed

	// KeptDisks lists the IDs of the disks that a delete leaves behind, separated by commas.
	KeptDisks string `json:"kept_disks,omitempty"`
	// Progress is the percentage of a running migration.
	Progress int `json:"progress,omitempty"`
}

// Codes of Error.
const (
	CodeBadRequest     = "bad_request"
	CodeUnauthorized   = "unauthorized"
	CodeForbidden      = "forbidden"
	CodeNotFound       = "not_found" // no such machine; said by a healthy cluster only
	CodeNoTask         = "no_such_task"
	CodeNoImage        = "no_such_image"
	CodeNoVolume       = "no_such_volume"
	CodeNoSnapshot     = "no_such_snapshot"
	CodeNoConsole      = "no_such_console"
	CodeNoPath         = "no_such_path"
	CodeTaken          = "taken"   // the provider id is in use
	CodeForeign        = "foreign" // the machine does not carry the expected marker
	CodeLocked         = "locked"
	CodeNotStopped     = "not_stopped"
	CodeNotRunning     = "not_running"
	CodeAlreadyRunning = "already_running"
	CodeAlreadyStopped = "already_stopped"
	CodeAlreadySo      = "already_so" // it has the sizes, is paused or is suspended as asked
	CodeSuspended      = "suspended"
	CodeNotSuspended   = "not_suspended"
	CodeShrink         = "shrink"
	CodeExists         = "exists"
	CodeInUse          = "in_use"
	CodeInSnapshot     = "in_snapshot"  // a snapshot needs the volume
	CodeNotAttached    = "not_attached" // the volume is not on the machine
	CodeVolumeShrink   = "volume_shrink"
	CodeCannotMigrate  = "cannot_migrate"
	CodeNoCapacity     = "no_capacity"
	CodeUnavailable    = "unavailable"
	CodeHostDown       = "host_down"
	CodeInternal       = "internal"
)

// Error is the body of every answer that is not 2xx.
type Error struct {
	Status  int    `json:"status"`
	Code    string `json:"code"`
	Message string `json:"message"`
	Host    string `json:"host,omitempty"` // the host that is down
}

func (e *Error) Error() string { return fmt.Sprintf("sim: %d %s: %s", e.Status, e.Code, e.Message) }

var statusOf = map[string]int{
	CodeBadRequest: 400, CodeUnauthorized: 401, CodeForbidden: 403, CodeNotFound: 404, CodeNoTask: 404, CodeNoImage: 404,
	CodeNoVolume: 404, CodeNoSnapshot: 404, CodeNoConsole: 404, CodeNoPath: 404, CodeTaken: 409, CodeForeign: 409,
	CodeLocked: 409, CodeNotStopped: 409, CodeNotRunning: 409, CodeAlreadyRunning: 409, CodeAlreadyStopped: 409,
	CodeExists: 409, CodeInUse: 409, CodeInSnapshot: 409, CodeNotAttached: 409, CodeVolumeShrink: 409, CodeAlreadySo: 409, CodeSuspended: 409, CodeNotSuspended: 409, CodeShrink: 409,
	CodeNoExport: 404, CodeRetired: 409, CodeEncrypted: 409, CodeOutOfReach: 409, CodeCannotMigrate: 409,
	CodeNoCapacity: 507, CodeUnavailable: 503, CodeHostDown: 503, CodeInternal: 500,
}

// Errorf makes an Error of one of the codes above.
func Errorf(code, format string, args ...any) *Error {
	return &Error{Status: statusOf[code], Code: code, Message: fmt.Sprintf(format, args...)}
}

// StatusOf is the HTTP status of a code; ok is false for a code that is none.
func StatusOf(code string) (status int, ok bool) { status, ok = statusOf[code]; return status, ok }

// CodeOfStatus is the code that a bare HTTP status stands for in `fail`.
func CodeOfStatus(status int) string {
	switch status {
	case 400:
		return CodeBadRequest
	case 401:
		return CodeUnauthorized
	case 403:
		return CodeForbidden
	case 404:
		return CodeNotFound
	case 409, 423, 429:
		return CodeLocked
	case 502, 503, 504:
		return CodeUnavailable
	case 507:
		return CodeNoCapacity
	}
	return CodeInternal
}
