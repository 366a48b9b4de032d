package simapi

// DefaultPool is the name of the storage of the disks that are in no other pool.
const DefaultPool = "sim"

// The operations that copy a volume to another pool, and that set a machine's high availability.
const (
	OpCopyToPool Op = "copy_to_pool"
	OpSetHA      Op = "set_ha"
)

// CopyToPoolRequest gives a detached volume a second copy. See Volume.CopyPool.
type CopyToPoolRequest struct {
	Volume string `json:"volume"`
	From   string `json:"from"`
	To     string `json:"to"`
}

// SetHARequest is the body of set_ha.
type SetHARequest struct {
	Target
	On bool `json:"on"`
}
