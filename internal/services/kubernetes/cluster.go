// Package kubernetes is managed Kubernetes: the kinds k8s-cluster, node-pool, k8s-archive and k8s-addon. Their steps edit
// the documents of a group of service VMs, and never connect to an API server. Start reading at clusterKind.
package kubernetes

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// The names of the kinds.
const (
	KindAddon   = "k8s-addon"
	KindCluster = "k8s-cluster"
	KindPool    = "node-pool"
	KindArchive = "k8s-archive"
)

const lrnService = "k8s"

// Kinds returns the kinds of the service.
func Kinds() kind.Registry {
	return kind.Registry{addonKind(), clusterKind(), poolKind(), archiveKind()}
}

// Spec is what users set.
type Spec struct {
	Subnet  string `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable" doc:"The subnet of its control plane, nodes and load balancers"`
	Flavor  string `json:"flavor" minLength:"1" maxLength:"256" doc:"The flavor of each member of the control plane. A change replaces them one at a time"`
	Members int    `json:"members,omitempty" kind:"immutable,column,default=3" minimum:"0" maximum:"3" doc:"The size of the control plane: 1, or 3 for automatic failover. Defaults to 3"`
	Version string `json:"version,omitempty" maxLength:"16" doc:"The minor version, such as 1.34. Raising it by one upgrades the cluster. If omitted, a new cluster gets the newest and keeps it"`

	PodCIDR        string   `json:"pod_cidr,omitempty" label:"Pod CIDR" kind:"immutable,default=10.244.0.0/16" maxLength:"18" doc:"The IPv4 range of pods, of which each node takes a /24. Defaults to 10.244.0.0/16"`
	ServiceCIDR    string   `json:"service_cidr,omitempty" label:"Service CIDR" kind:"immutable,default=10.96.0.0/16" maxLength:"18" doc:"The IPv4 range of Services. Defaults to 10.96.0.0/16"`
	AllowedCIDRs   []string `json:"allowed_cidrs,omitempty" label:"Allowed CIDRs" maxItems:"64" doc:"The IPv4 ranges that may connect to the API server, besides the subnet and the pods"`
	Public         bool     `json:"public,omitempty" doc:"Give the API server a floating IP, to which only allowed_cidrs may connect"`
	APINames       []string `json:"api_names,omitempty" label:"API names" maxItems:"16" doc:"Further DNS names and IP addresses for the API server's certificate"`
	RegistryMirror string   `json:"registry_mirror,omitempty" maxLength:"256" doc:"The URL of a registry that nodes try first for every image. A change replaces them"`
	Addons         []string `json:"addons,omitempty" label:"Add-ons" ref:"k8s-addon" edge:"connected_to" maxItems:"16" doc:"The add-ons to install. Removing one uninstalls it"`

	MaintenanceWindow   string `json:"maintenance_window,omitempty" kind:"default=sun:03:00" maxLength:"16" doc:"The start, in UTC, of the four hours a week in which a move to a new image may begin. Defaults to sun:03:00"`
	NoBackups           bool   `json:"no_backups,omitempty" doc:"Create it without an archive, and do not report that as a fault"`
	BackupRetentionDays int    `json:"backup_retention_days,omitempty" kind:"default=7" minimum:"0" maximum:"90" doc:"How many days the backups of etcd are kept. Defaults to 7"`

	DeleteVolumes      bool `json:"delete_volumes,omitempty" doc:"When it is deleted, also delete the volumes that were created for its claims, whatever their reclaim policy"`
	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, requests to delete it or its archive are rejected"`
}

// Status is what HCP sets.
type Status struct {
	Endpoint       string         `json:"endpoint,omitempty" kind:"column" doc:"The URL of the API server"`
	PublicEndpoint string         `json:"public_endpoint,omitempty" follows:"public" doc:"The URL of the API server at its floating IP"`
	CACertificate  string         `json:"ca_certificate,omitempty" label:"CA certificate" doc:"The certificate with which clients verify the API server, in PEM"`
	CurrentVersion string         `json:"current_version,omitempty" kind:"column" follows:"version" doc:"The version of the API server"`
	Members        []MemberStatus `json:"member_status,omitempty" doc:"The health of each member of the control plane"`
	Nodes          int            `json:"nodes,omitempty" kind:"column" doc:"The size of all its node pools"`
	NetworkPolicy  string         `json:"network_policy,omitempty" enum:"enforced,not-enforced" follows:"addons" doc:"Whether NetworkPolicy objects have any effect, which takes an add-on"`
	Archive        string         `json:"archive,omitempty" doc:"The ID of the archive that has its backups"`
	LastBackupAt   string         `json:"last_backup_at,omitempty" doc:"When the last backup of etcd was taken"`
	MemberSecret   string         `json:"member_secret,omitempty" kind:"immutable,secret" doc:"The key with which HCP enrolls the members. It is never returned"`

	Private private `json:"private"`
}

// MemberStatus is what tenants see of a member.
type MemberStatus struct {
	Name    string `json:"name" doc:"The member's name"`
	Health  string `json:"health" enum:"healthy,unhealthy,silent,lost" doc:"Its health. A silent member does not report, but may still serve"`
	Version string `json:"version,omitempty" doc:"The version of its API server"`
	Address string `json:"address" doc:"Its own IP address, which changes when it is replaced"`
}

type private struct {
	Group servicevms.State `json:"group"`
	// Versions has the minor version in which each member has served last.
	Versions map[string]string `json:"versions,omitempty"`
	// Turn is the member that is being upgraded, or that is giving up the endpoint.
	Turn string `json:"turn,omitempty"`
	// Releases has the add-ons in the documents, and whether each enforces NetworkPolicy.
	Releases map[string]bool `json:"releases,omitempty"`
	// HasPolicyPlugin is set from when such an add-on is first ready until it is removed.
	HasPolicyPlugin bool `json:"policy_plugin,omitempty"`

	Restore unfinishedRestore `json:"restore,omitzero"`
	// IsArchived says that a delete has taken its backup, and may have removed members since.
	IsArchived bool `json:"archived,omitempty"`
}

// Cluster is a resource of its kind.
type Cluster = kind.Object[Spec, Status]

type (
	step    = kind.Step[Spec, Status]
	desired = servicevms.Desired[k8s.Config]
)

func role() servicevms.Role[k8s.Config] {
	return servicevms.Role[k8s.Config]{
		Service:      k8s.Service,
		Ports:        []int{k8s.Port},
		VirtualIPs:   []string{k8s.EndpointIP},
		MinMemoryMiB: 2048,
		Simulate:     simulate,
	}
}

func group() servicevms.Group[Spec, Status, k8s.Config] {
	return servicevms.Group[Spec, Status, k8s.Config]{Role: role(), Of: groupOf, Initial: initial, HandOver: handOverStep()}
}

// etcdGiB holds a full etcd, and the copies that a backup and a restore make of it.
const etcdGiB = 10

func groupOf(c *Cluster) (servicevms.Spec, *servicevms.State) {
	state := &c.Status.Private.Group
	return servicevms.Spec{
		Subnet:            c.Spec.Subnet,
		Flavor:            c.Spec.Flavor,
		Members:           c.Spec.Members,
		StorageGiB:        etcdGiB,
		MaxStorageGiB:     etcdGiB,
		AllowedCIDRs:      append([]string{state.CIDR, c.Spec.PodCIDR}, c.Spec.AllowedCIDRs...),
		MaintenanceWindow: c.Spec.MaintenanceWindow,
		Secret:            c.Status.MemberSecret,
	}, state
}

const slotPublicIP kind.Slot = "public-ip"

func parts(c Cluster) []kind.Part {
	all := group().Parts(c)
	if c.Spec.Public {
		body := kind.Body{"virtual_ip": servicevms.AddressSlot(k8s.EndpointIP)}
		all = append(all, kind.Part{Slot: slotPublicIP, Kind: networking.KindFloatingIP, Body: body})
	}
	return all
}

func clusterKind() kind.Kind {
	g, expose := group(), kind.ApplyParts[Spec, Status](slotPublicIP)
	return kind.Define(kind.Definition[Spec, Status]{
		Name: KindCluster, Noun: "K8s cluster", Service: lrnService, LRNType: func(Spec) string { return "cluster" },
		Summary: "A K8s cluster is a Kubernetes control plane that HCP runs, upgrades and backs up. Node pools run its pods",
		Example: Spec{Subnet: "web", Flavor: "medium"},
		Admit:   admit, Prepare: prepare, WarnOfDelete: warnOfDelete,
		Meters: map[hcp.Meter]func(Spec) int64{
			"k8s_clusters":        func(Spec) int64 { return 1 },
			"k8s_cluster_members": func(s Spec) int64 { return int64(s.Members) },
		},

		Parts: parts, CheckSpare: g.CheckSpare, ForcesParts: true,
		Create:       append(g.Create(), expose, configureStep(), step{Name: "create_archive", Children: firstArchive, Independent: true}),
		Update:       slices.Concat(g.Roll(), upgradeSteps(), []step{g.Publish(), expose, configureStep()}),
		BeforeDelete: []step{{Name: "backup", Do: lastBackup}},
		Delete:       append(g.Delete(), step{Name: "delete_volumes", Do: deleteVolumes}),
		Verbs:        verbs(),

		Observe: observe, ObserveEvery: servicevms.ObserveEvery,
		Phases: phases(), Phase: phaseOf,
		Completed: "cluster.created", Events: events(),
		Actions: accessActions(),
		Metrics: []kind.Metric{
			servicevms.OfVMs("cpu_percent"),
			servicevms.DiskUsedPercent(),
			servicevms.Percent("etcd_quota_percent", "etcd_bytes", "etcd_quota_bytes"),
		},
		Reads: []kind.Read[Spec, Status]{
			kind.ReadOf("credentials", "Get a client certificate for five minutes, with the access of your project role", readCredentials),
			kind.ReadOf("resources", "List the load balancers and volumes of a K8s cluster", readResources),
			kind.ReadOf("logs", "Show the last log lines of a K8s cluster's control plane", g.ReadLogs),
		},
	})
}

func verbs() []kind.Verb[Spec, Status] {
	usable := servicevms.Usable()
	shared := slices.DeleteFunc(group().Verbs(), func(v kind.Verb[Spec, Status]) bool { return v.Name == "grow" }) // etcd has a fixed size.
	return append([]kind.Verb[Spec, Status]{{
		Name: "backup", Summary: "Back up etcd now", Operator: true, In: usable, MakesRecoveryData: true,
		Check: needsArchive, Steps: []step{{Name: "backup", Do: backUp}},
	}, {
		Name: "restore", Summary: "Replace all Kubernetes objects with those of a backup", In: usable,
		Args: RestoreArgs{Backup: latest}, Steps: restoreSteps(),
	}, {
		Name: "reapply", Summary: "Put HCP's settings and nodes in force, after a restore of HCP's own database", In: usable,
		Args: ReapplyArgs{}, Steps: reapplySteps(),
	}, {
		Name: "reopen", Summary: "Keep a cluster whose delete has failed", Revives: true,
		Steps: []step{{Name: "configure", Do: reopen}},
	}}, shared...)
}
