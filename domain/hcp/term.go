package hcp

import "time"

// A VM ends by a delete, or by itself at its expiry; both may lead through the recycle
// bin of its project.

// Bin says that a VM was deleted and can still be had back.
type Bin struct {
	At    time.Time `json:"at"`
	Until time.Time `json:"until"` // then it is deleted for good
	By    string    `json:"by"`
	// DropVolumes: its data volumes are deleted with it, then.
	DropVolumes bool `json:"drop_volumes,omitempty"`
}

// ExpiryStage is how far a VM's expiry has come.
type ExpiryStage string

const (
	ExpiryWarned  ExpiryStage = "warned"
	ExpiryStopped ExpiryStage = "stopped"
)

// A VM is warned of its expiry that long before, stopped at it, and deleted that long
// after; one that is protected is not deleted.
const (
	ExpiryWarning = 24 * time.Hour
	ExpiryGrace   = 24 * time.Hour
)

// termDueAt is when the next step of the VM's expiry or retention is due, or zero if it has none.
func (v VM) termDueAt() time.Time {
	switch {
	case v.Lifecycle == LifecycleBinned && v.Bin != nil:
		return v.Bin.Until
	case v.Lifecycle != LifecycleActive && v.Lifecycle != LifecycleError, v.ExpiresAt.IsZero():
		return time.Time{}
	case v.Expiry == "":
		return v.ExpiresAt.Add(-ExpiryWarning)
	case v.Expiry == ExpiryWarned:
		return v.ExpiresAt
	case v.DeletionProtection:
		return time.Time{}
	}
	return v.ExpiresAt.Add(ExpiryGrace)
}

// MaxBinHours bounds how long a project's recycle bin keeps a VM: 90 days.
const MaxBinHours = 90 * 24

// Retention is how long the project's recycle bin keeps a deleted VM; 0: it has none.
func (p Project) Retention() time.Duration { return time.Duration(p.BinHours) * time.Hour }
