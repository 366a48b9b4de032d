package k8s

import "time"

// Status is the role's part of a member's report. The leader is the member that has the virtual IP.
type Status struct {
	// Version is that of the running API server, such as 1.34.3.
	Version string `json:"version,omitempty"`
	// Results has an entry for Backups.Request and Restore.Phase once they have ended. It is empty, or the cause of a failure.
	Results map[string]string `json:"results,omitempty"`
	// Bucket and RetentionDays are those in force. Only the leader lists the Backups, oldest first.
	Bucket        string   `json:"bucket,omitempty"`
	RetentionDays int      `json:"retention_days,omitempty"`
	Backups       []Backup `json:"backups,omitempty"`
	// Cluster is set only by the leader, and only from a complete and recent reading of the API server.
	Cluster *Cluster `json:"cluster,omitempty"`
}

// Backup is a snapshot of etcd.
type Backup struct {
	Name    string    `json:"name"`
	Version string    `json:"version"` // the minor version that wrote it
	TakenAt time.Time `json:"taken_at"`
	Bytes   int64     `json:"bytes"`
}

// Cluster is what the controllers have found.
type Cluster struct {
	// Generation is that of the document with which they have worked.
	Generation int64 `json:"generation"`
	// Nodes has those of the pools that have registered.
	Nodes map[string]NodeStatus `json:"nodes,omitempty"`
	// Scaling has the advice for each pool that should change its size, by ID.
	Scaling map[string]Scaling `json:"scaling,omitempty"`
	// Addons has an entry for each release that is listed or not yet uninstalled.
	Addons  map[string]AddonStatus `json:"addons,omitempty"`
	Demands Demands                `json:"demands,omitzero"`
	// UnknownVolume is the handle of a bound PersistentVolume that Cloud.Volumes lacks, if there is any.
	UnknownVolume string `json:"unknown_volume,omitempty"`
}

// NodeStatus is the state of a node.
type NodeStatus struct {
	Version string `json:"version"` // of the kubelet, such as 1.34.3
	// IsReady also says that it has the labels and taints of its pool.
	IsReady bool `json:"ready,omitempty"`
	// IsDrained says that a leaving node has no pods but those of daemon sets.
	IsDrained bool `json:"drained,omitempty"`
	// Problem says why it is not ready, or what holds up its drain.
	Problem string `json:"problem,omitempty"`
}

// Scaling has one of its fields.
type Scaling struct {
	// GrowTo is the number of nodes that the pending pods need, including the present ones.
	GrowTo int `json:"grow_to,omitempty"`
	// Spare is a node whose pods would fit on the others now. hcpd decides how long that must last.
	Spare string `json:"spare,omitempty"`
}

// AddonStatus is the state of a release. It is not ready and has no problem while Helm works on it for the first time.
type AddonStatus struct {
	// Version and ValuesDigest are those of the document, and empty for an add-on that it no longer lists.
	Version      string `json:"version,omitempty"`
	ValuesDigest string `json:"values_digest,omitempty"`
	// IsReady says that it is installed as listed, and that its workloads are available.
	IsReady bool   `json:"ready,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Demands are what a cluster needs of the cloud.
type Demands struct {
	// LoadBalancers has one for each Service of that type, by NAMESPACE/NAME. HCP deletes the others.
	LoadBalancers map[string]LoadBalancer `json:"load_balancers,omitempty"`
	// Claims has those that wait for a volume, by UID.
	Claims map[string]Claim `json:"claims,omitempty"`
	// Volumes has one for each persistent volume, and for each that a node uses, by ID. HCP detaches the others, and keeps them.
	Volumes map[string]VolumeUse `json:"volumes,omitempty"`
}

// LoadBalancer forwards to node ports.
type LoadBalancer struct {
	Listeners []string `json:"listeners"`         // PROTOCOL/PORT:NODE_PORT, such as tcp/80:30080
	Address   string   `json:"address,omitempty"` // spec.loadBalancerIP
	// IsLocal says that only the Nodes, which have a ready endpoint, may get connections.
	IsLocal bool     `json:"local,omitempty"`
	Nodes   []string `json:"nodes,omitempty"`
}

// Claim is a PersistentVolumeClaim.
type Claim struct {
	Name         string `json:"name"` // NAMESPACE/NAME
	SizeGiB      int    `json:"size_gib"`
	StorageClass string `json:"storage_class,omitempty"` // of HCP
	// Node is the one that the scheduler has chosen, if any.
	Node string `json:"node,omitempty"`
}

// VolumeUse is what should become of a volume.
type VolumeUse struct {
	SizeGiB int    `json:"size_gib,omitempty"` // at least
	Node    string `json:"node,omitempty"`
	// IsReleased says that its claim was deleted, and that its reclaim policy is Delete. Nothing else has HCP delete it.
	IsReleased bool `json:"released,omitempty"`
}
