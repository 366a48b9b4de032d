package auth

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Action is what a route does, the unit of permission and the word in the audit log.
type Action string

// Actions of the tenant's scope.
const (
	VMCreate  Action = "vm.create"
	VMList    Action = "vm.list"
	VMGet     Action = "vm.get"
	VMUpdate  Action = "vm.update"
	VMDelete  Action = "vm.delete"
	VMStart   Action = "vm.start"
	VMStop    Action = "vm.stop"
	VMReboot  Action = "vm.reboot"
	VMRefresh Action = "vm.refresh"
	VMExplain Action = "vm.explain"
	VMHistory Action = "vm.history"
	VMMetrics Action = "vm.metrics"

	VMResize         Action = "vm.resize"
	VMPause          Action = "vm.pause"
	VMSuspend        Action = "vm.suspend"
	VMResume         Action = "vm.resume"
	VMRecover        Action = "vm.recover"
	VMSnapshots      Action = "vm.list_snapshots"
	VMSnapshot       Action = "vm.snapshot"
	VMRevert         Action = "vm.revert"
	VMDeleteSnapshot Action = "vm.delete_snapshot"

	VMAddNIC    Action = "vm.add_nic"
	VMRemoveNIC Action = "vm.remove_nic"

	VMSetSecurityGroups Action = "vm.set_security_groups"

	VMClone   Action = "vm.clone"
	VMRebuild Action = "vm.rebuild"

	VMConsole    Action = "vm.console"
	VMConsoles   Action = "vm.list_consoles"
	VMEndConsole Action = "vm.end_console"

	VMRestore      Action = "vm.restore"
	VMVolumes      Action = "vm.list_volumes"
	VMCreateVolume Action = "vm.create_volume"
	VMAttachVolume Action = "vm.attach_volume"
	VMDetachVolume Action = "vm.detach_volume"
	VMGrowVolume   Action = "vm.grow_volume"
	VMDeleteVolume Action = "vm.delete_volume"

	JobList   Action = "job.list"
	JobGet    Action = "job.get"
	JobCancel Action = "job.cancel"
	JobRetry  Action = "job.retry"
	// JobRetryUndo goes on undoing what gave up.
	JobRetryUndo Action = "job.retry_undo"

	ImageRead  Action = "image.read"
	FlavorRead Action = "flavor.read"
	ZoneRead   Action = "zone.read"
	QuotaRead  Action = "quota.read"
	AuditRead  Action = "audit.read"
	EventRead  Action = "event.read"
	UsageRead  Action = "usage.read"

	NetworkRead         Action = "network.read"
	PlacementGroupRead  Action = "placement_group.read"
	PlacementGroupWrite Action = "placement_group.write"
	EventPublish        Action = "event.publish"
	EventConsumerWrite  Action = "event_consumer.write"
)

// Actions of the operators' scope.
const (
	ClusterRead        Action = "ops.cluster.read"
	ClusterRegister    Action = "ops.cluster.register"
	ClusterUpdate      Action = "ops.cluster.update"
	ClusterDelete      Action = "ops.cluster.delete"
	ClusterProbe       Action = "ops.cluster.probe"
	ClusterVerify      Action = "ops.cluster.verify"
	ClusterMaintenance Action = "ops.cluster.maintenance"
	ClusterCredentials Action = "ops.cluster.credentials"
	ClusterOrphans     Action = "ops.cluster.orphans"
	ClusterAdopt       Action = "ops.cluster.adopt"

	HostCordon Action = "ops.host.cordon" // and uncordon
	HostDrain  Action = "ops.host.drain"
	OpsVMStart Action = "ops.vm.start"
	OpsVMMove  Action = "ops.vm.move" // and confirm and roll back
	OpsVMStop  Action = "ops.vm.stop"

	ProviderRead  Action = "ops.provider.read" // network and DNS providers
	ProviderCheck Action = "ops.provider.check"
	ProviderWrite Action = "ops.provider.write" // and their credentials

	BucketAdopt Action = "ops.bucket.adopt"
	QueueAdopt  Action = "ops.queue.adopt"

	OpsZoneRead    Action = "ops.zone.read"
	ZoneWrite      Action = "ops.zone.write"
	OpsImageRead   Action = "ops.image.read"
	ImageWrite     Action = "ops.image.write"
	OpsFlavorRead  Action = "ops.flavor.read"
	FlavorWrite    Action = "ops.flavor.write"
	OrgRead        Action = "ops.org.read"
	OrgWrite       Action = "ops.org.write"
	ProjectRead    Action = "ops.project.read"
	ProjectWrite   Action = "ops.project.write"
	OpsQuotaRead   Action = "ops.quota.read"
	QuotaWrite     Action = "ops.quota.write"
	OpsUsageRead   Action = "ops.usage.read"
	OpsNetworkRead Action = "ops.network.read"
	NetworkWrite   Action = "ops.network.write"
	PolicyRead     Action = "ops.policy.read"
	PolicyWrite    Action = "ops.policy.write"
	SystemKey      Action = "ops.system.key" // the key that secrets hang on
	BindingRead    Action = "ops.role_binding.read"
	BindingWrite   Action = "ops.role_binding.write"
	RoleRead       Action = "ops.role.read"
	OpsVMRead      Action = "ops.vm.read"
	OpsVMUnmanage  Action = "ops.vm.unmanage"
	OpsConsoles    Action = "ops.console.read"
	OpsEndConsole  Action = "ops.console.end"
	OpsRDPConsole  Action = "ops.console.rdp"
	OpsVMMigrate   Action = "ops.vm.migrate"
	OpsVMHA        Action = "ops.vm.ha"
	OpsJobRead     Action = "ops.job.read"
	OpsAuditRead   Action = "ops.audit.read"
	OpsEventRead   Action = "ops.event.read"
	SystemRead     Action = "ops.system.read"
	SystemResume   Action = "ops.system.resume"
	FreezeWrite    Action = "ops.freeze.write"
	OpsJobRepair   Action = "ops.job.repair" // abandon, and go on undoing

	OpsEventConsumerWrite Action = "ops.event_consumer.write"

	UserRead     Action = "ops.user.read" // users, groups and service accounts
	UserWrite    Action = "ops.user.write"
	GroupWrite   Action = "ops.group.write"
	RoleWrite    Action = "ops.role.write"
	AccountWrite Action = "ops.service_account.write" // and its keys
	GlassBreak   Action = "ops.break_glass"           // make the role of emergencies count
)

// WhoAmI and SignOut are for everybody with a valid token; Public needs none, and
// neither do TokenIssue, which takes an access key, and ConsoleConnect, which takes the
// token of a console.
const (
	WhoAmI         Action = "whoami"
	SignOut        Action = "sign_out"
	TokenIssue     Action = "token.issue"
	ConsoleConnect Action = "console.connect"
	Public         Action = ""

	// BrowserLink is for everybody with a valid token. SignIn needs none: it takes a link or an identity provider's code.
	BrowserLink Action = "browser_link.create"
	SignIn      Action = "sign_in"

	// PermissionTest and its sibling are for everybody with a role there.
	PermissionTest    Action = "permission.test"
	OpsPermissionTest Action = "ops.permission.test"
	// GraphRead is for everybody with a role in the project. Each kind in the result needs its own read action.
	GraphRead Action = "graph.read"
)

// NeedsToken reports whether the action is of somebody who is signed in.
func (a Action) NeedsToken() bool {
	return a != Public && a != TokenIssue && a != ConsoleConnect && a != SignIn
}

// IsBound reports whether the action takes a role that has it.
func (a Action) IsBound() bool {
	return a.NeedsToken() && a != WhoAmI && a != SignOut && a != BrowserLink &&
		a != PermissionTest && a != OpsPermissionTest && a != GraphRead
}

func tenantReads() []Action {
	return []Action{VMList, VMGet, VMExplain, VMHistory, VMMetrics, VMSnapshots, VMVolumes, VMConsoles, JobList, JobGet,
		ImageRead, FlavorRead, ZoneRead, QuotaRead, UsageRead, EventRead, PlacementGroupRead, NetworkRead, MemberRead, ServiceAccountRead}
}

func opsReads() []Action {
	return []Action{ClusterRead, OpsZoneRead, OpsImageRead, OpsFlavorRead, OrgRead, ProjectRead, OpsQuotaRead, OpsUsageRead, RoleRead,
		OpsVMRead, OpsConsoles, OpsJobRead, OpsEventRead, SystemRead, PolicyRead, OpsNetworkRead, ProviderRead}
}

// TenantActions and OpsActions list every action of their scope.
func TenantActions() []Action { return ActionsOf(hcp.ScopeTenant) }

// fixedTenantActions are those that do not come from a kind of resource.
func fixedTenantActions() []Action {
	return slices.Concat(tenantReads(), imageActions(), []Action{VMCreate, VMClone, VMRebuild, VMUpdate, VMDelete, VMStart, VMStop, VMReboot, VMRefresh,
		VMResize, VMPause, VMSuspend, VMResume, VMRecover, VMSnapshot, VMRevert, VMDeleteSnapshot, VMConsole, VMEndConsole, VMAddNIC, VMRemoveNIC,
		VMSetSecurityGroups,
		VMRestore, VMCreateVolume, VMAttachVolume, VMDetachVolume, VMGrowVolume, VMDeleteVolume,
		JobCancel, JobRetry, JobRetryUndo, AuditRead, EventPublish, EventConsumerWrite, PlacementGroupWrite, MemberWrite, ServiceAccountWrite})
}

func OpsActions() []Action {
	return slices.Concat(opsReads(), []Action{PolicyWrite, NetworkWrite, SystemKey, ClusterRegister, ClusterUpdate, ClusterDelete, ClusterProbe, ClusterMaintenance,
		ClusterVerify, ClusterCredentials, ClusterOrphans, ZoneWrite, ImageWrite, FlavorWrite, OrgWrite, ProjectWrite, QuotaWrite,
		BucketAdopt,
		QueueAdopt,
		BindingRead, BindingWrite, OpsAuditRead, OpsEndConsole, OpsRDPConsole, SystemResume, FreezeWrite, OpsJobRepair,
		ClusterAdopt, OpsVMUnmanage, UserRead, UserWrite, GroupWrite, RoleWrite, AccountWrite, OpsEventConsumerWrite, GlassBreak, ProviderCheck, ProviderWrite},
		hostActions(), guestActions(), []Action{OpsBackupImport, RegionWrite, SystemBackup})
}

// hostActions service hosts without interrupting a guest.
func hostActions() []Action { return []Action{HostCordon, HostDrain, OpsVMMigrate, OpsVMHA} }

// guestActions are what operators can do to the guests of tenants.
func guestActions() []Action { return []Action{OpsVMStart, OpsVMStop, OpsVMMove, OpsVMEjectISO} }
