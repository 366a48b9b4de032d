// Package k8s is what hcpd, the members of a Kubernetes control plane and its nodes exchange. It does no I/O. Guests of
// the previous release must keep working, so a field never changes its meaning. Start reading at Config.
package k8s

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// Service is the name of the image and of the agent's role.
	Service = "kubernetes"
	// EndpointIP names the virtual IP of the API server, which listens on Port.
	EndpointIP, Port = "api", 6443

	// Driver is the name of the CSI driver. A volume handle is the ID of an HCP volume.
	Driver = "volumes.hcp.lotuscloud"
	// PoolLabel has the name of a node's pool.
	PoolLabel = "hcp.lotuscloud/node-pool"
)

// The limits of one cluster, which keep its reports and documents within those of the protocol.
const MaxNodes, MaxVolumes, MaxLoadBalancers = 100, 250, 50

// The groups in the client certificates of users. They are bound to the cluster roles cluster-admin, edit and view.
const GroupAdmins, GroupEditors, GroupViewers = "hcp:admins", "hcp:editors", "hcp:viewers"

// Versions returns the minor versions in the image, oldest first.
func Versions() []string { return []string{"1.33", "1.34"} }

// BinDir returns the folder of the image that has the programs of a minor version.
func BinDir(version string) string { return "/opt/kubernetes/" + version }

// Config is the role's part of a member's document.
type Config struct {
	// MayInitialize is set only in the documents of a new cluster. Without it, members never start an empty etcd cluster.
	MayInitialize bool `json:"may_initialize,omitempty"`
	// Versions has the minor version that each member runs. An upgrade changes one at a time.
	Versions map[string]string `json:"versions"`
	// Avoid names a member that should leave the virtual IP to another, because it is about to stop.
	Avoid string `json:"avoid,omitempty"`

	PodCIDR     string `json:"pod_cidr"` // Each node gets a /24 of it.
	ServiceCIDR string `json:"service_cidr"`
	// Names are further DNS names and IP addresses for the certificate of the API server.
	Names []string `json:"names,omitempty"`
	Keys  Keys     `json:"keys"`

	Backups *Backups `json:"backups,omitempty"`
	Restore *Restore `json:"restore,omitempty"`
	// HeldBackups has the names of those that other clusters are restoring, by the ID of their job. They do not expire.
	HeldBackups map[string]string `json:"held_backups,omitempty"`

	Pools  map[string]Pool `json:"pools,omitempty"` // by ID
	Addons []Addon         `json:"addons,omitempty"`
	Cloud  Cloud           `json:"cloud"`
	// DNSServers are those of the subnet. They resolve the hosts of charts and webhooks.
	DNSServers []string `json:"dns_servers,omitempty"`
}

// Keys never change. etcd trusts only the group's authority, because administrators can have CA sign for them.
type Keys struct {
	CA           KeyPair `json:"ca"`
	FrontProxyCA KeyPair `json:"front_proxy_ca"`
	// ServiceAccount signs the tokens of service accounts.
	ServiceAccount string `json:"service_account"`
}

// KeyPair is in PEM. Every key is ECDSA P-256 in PKCS #8.
type KeyPair struct {
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
}

// Repository is a bucket with encrypted snapshots of etcd.
type Repository struct {
	Bucket     string `json:"bucket"`
	Region     string `json:"region"`
	AccessKey  string `json:"access_key"`
	SecretKey  string `json:"secret_key"`
	Passphrase string `json:"passphrase"`
}

// Backups has the leader take a snapshot every hour.
type Backups struct {
	Repository    Repository `json:"repository"`
	RetentionDays int        `json:"retention_days"`
	// Request asks for one more now, and is its key in Status.Results.
	Request string `json:"request,omitempty"`
}

// IsRestoring reports whether this cluster or another is restoring a backup.
func (c Config) IsRestoring(backup string) bool {
	return c.Restore != nil && c.Restore.Backup == backup || slices.Contains(slices.Collect(maps.Values(c.HeldBackups)), backup)
}

// Restore replaces the data of all members. Each member reports each of its two phases in Status.Results.
type Restore struct {
	ID         string     `json:"id"`
	Repository Repository `json:"repository"`
	Backup     string     `json:"backup"`
	// IsLatest has the members refuse Backup if the bucket has a later one from before RequestedAt.
	IsLatest bool `json:"latest,omitempty"`
	// RequestedAt is the same in all documents. The members derive etcd's new revision from it.
	RequestedAt time.Time `json:"requested_at"`
	// IsCommitted is set once all members have fetched and checked the snapshot. Until then, they change nothing.
	IsCommitted bool `json:"committed,omitempty"`
}

// Phase returns the key in Status.Results.
func (r Restore) Phase() string {
	if r.IsCommitted {
		return r.ID + "/commit"
	}
	return r.ID + "/fetch"
}

// Pool is a set of equal nodes.
type Pool struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Taints []string          `json:"taints,omitempty"` // KEY[=VALUE]:EFFECT
	// VCPUs and MemoryMiB are those of a new node's VM.
	VCPUs     int `json:"vcpus"`
	MemoryMiB int `json:"memory_mib"`
	// Max is zero unless the pool scales by itself.
	Min int `json:"min,omitempty"`
	Max int `json:"max,omitempty"`
	// Nodes has one entry from before a VM is created until after it is deleted. A name is never used again.
	Nodes map[string]Node `json:"nodes,omitempty"`
}

// Node is a VM that may join.
type Node struct {
	// Token is a bootstrap token, which is good only for this name. It is empty once the node has joined.
	Token string `json:"token,omitempty"`
	// Address is empty until the VM exists.
	Address string `json:"address,omitempty"`
	// IsLeaving has the node cordoned and drained. Clearing it undoes the cordon.
	IsLeaving bool `json:"leaving,omitempty"`
	// IgnoresBudgets has a drain delete the pods instead of evicting them.
	IgnoresBudgets bool `json:"ignores_budgets,omitempty"`
}

// Addon is a Helm release. One that is no longer listed is uninstalled.
type Addon struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	// Chart is an oci:// reference or the URL of a packaged chart, or with Repository the name of a chart in that.
	Chart      string `json:"chart"`
	Repository string `json:"repository,omitempty"`
	Version    string `json:"version"`
	PlainHTTP  bool   `json:"plain_http,omitempty"`
	Values     string `json:"values,omitempty"` // in YAML
}

// ValuesDigest stands for the values in a report, whose size is limited.
func (a Addon) ValuesDigest() string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(a.Values))) }

// Cloud is HCP's answer to Demands.
type Cloud struct {
	// LoadBalancers has the IP addresses by the keys of Demands.LoadBalancers.
	LoadBalancers map[string]string `json:"load_balancers,omitempty"`
	// Volumes has all that the cluster may use, by ID.
	Volumes map[string]Volume `json:"volumes,omitempty"`
	// Faults says why a demand is not met, by its key.
	Faults map[string]string `json:"faults,omitempty"`
}

// Volume is an HCP volume that has been created.
type Volume struct {
	// Claim is the key in Demands.Claims for which it was created, if any.
	Claim   string `json:"claim,omitempty"`
	SizeGiB int    `json:"size_gib"`
	// Node is set from the start of an attach to the end of the detach, and Serial only while the node can use the disk.
	Node   string `json:"node,omitempty"`
	Serial string `json:"serial,omitempty"`
}
