package auth

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The built-in roles. Operators may put others together, see CustomRole.
const (
	ProjectOwner    = "project-owner"
	ProjectOperator = "project-operator"
	ProjectViewer   = "project-viewer"
	CloudOperator   = "cloud-operator"
	InfraAdmin      = "infra-admin"
	SecurityAuditor = "security-auditor"
	BreakGlass      = "break-glass"
)

// Role is a set of actions that can be bound to a subject: at a project or an
// org when its scope is tenant, for the whole control plane when it is ops.
type Role struct {
	Name    string
	Scope   hcp.Scope
	actions map[Action]bool
	// kindActions are those of a built-in role's actions that come from kinds of resources.
	kindActions []Action
}

// Allows reports whether the role has the action. What no role has, nobody may.
func (r Role) Allows(a Action) bool { return r.actions[a] }

// gainedLater reports whether a is an action that a built-in role did not have in the first release.
// A custom role that could grant or revoke the built-in role then must still be able to.
func (r Role) gainedLater(a Action) bool {
	if a == UsageRead || a == OpsUsageRead || a == VMMetrics || a == EventConsumerWrite || a == OpsEventConsumerWrite ||
		a == VMAddNIC || a == VMRemoveNIC || a == VMSetSecurityGroups || a == VMClone || a == VMRebuild ||
		a == ProviderRead || a == ProviderCheck || a == ProviderWrite || a == OpsBackupImport || a == SystemBackup ||
		a == EventPublish || a == BucketAdopt || a == QueueAdopt || a == RegionWrite || slices.Contains(selfServiceActions(), a) ||
		slices.Contains(hostActions(), a) || slices.Contains(guestActions(), a) || slices.Contains(imageActions(), a) {
		return slices.ContainsFunc(roles, func(builtIn Role) bool { return builtIn.Name == r.Name })
	}
	return a == OpsRDPConsole && (r.Name == CloudOperator || r.Name == BreakGlass) || slices.Contains(r.kindActions, a)
}

// Actions of the role, sorted.
func (r Role) Actions() []string {
	out := make([]string, 0, len(r.actions))
	for a := range r.actions {
		out = append(out, string(a))
	}
	slices.Sort(out)
	return out
}

func role(name string, scope hcp.Scope, actions ...[]Action) Role {
	r := Role{Name: name, Scope: scope, actions: map[Action]bool{}}
	for _, a := range slices.Concat(actions...) {
		r.actions[a] = true
	}
	return r
}

// roles is the matrix before NewRoleSet adds the actions of kinds; testdata/roles.golden shows it role by action.
var roles = []Role{
	role(ProjectOwner, hcp.ScopeTenant, fixedTenantActions()),
	role(ProjectOperator, hcp.ScopeTenant, tenantReads(), []Action{VMStart, VMStop, VMReboot, VMRefresh, EventPublish,
		VMPause, VMSuspend, VMResume, VMRecover, VMSnapshot, VMConsole, VMEndConsole, VMAttachVolume, VMDetachVolume, JobCancel, JobRetry, JobRetryUndo}),
	role(ProjectViewer, hcp.ScopeTenant, tenantReads()),
	// The daily work: tenants, quotas, catalogue, and what keeps a cluster going.
	role(CloudOperator, hcp.ScopeOps, opsReads(), hostActions(), guestActions(), []Action{ClusterProbe, ProviderCheck, ClusterMaintenance, ClusterOrphans, ImageWrite, FlavorWrite,
		ClusterVerify,
		OpsBackupImport,
		SystemBackup,
		BucketAdopt,
		QueueAdopt,
		OrgWrite, ProjectWrite, QuotaWrite, BindingRead, BindingWrite, UserRead, UserWrite, GroupWrite, RoleWrite, AccountWrite, OpsAuditRead, FreezeWrite, OpsJobRepair, SystemResume, ClusterAdopt, OpsVMUnmanage, OpsEndConsole, OpsRDPConsole, OpsEventConsumerWrite, PolicyWrite}),
	// Who may touch credentials and the shape of the infrastructure, and no tenant.
	role(InfraAdmin, hcp.ScopeOps, opsReads(), hostActions(), []Action{SystemKey, NetworkWrite, ProviderCheck, ProviderWrite, ClusterRegister, ClusterUpdate, ClusterDelete, ClusterProbe, ClusterMaintenance,
		ClusterVerify,
		RegionWrite,
		SystemBackup,
		ClusterCredentials, ClusterOrphans, ZoneWrite, ImageWrite, FlavorWrite, FreezeWrite, OpsJobRepair, SystemResume}),
	role(SecurityAuditor, hcp.ScopeOps, []Action{OrgRead, ProjectRead, BindingRead, UserRead, RoleRead, OpsAuditRead, OpsEventRead, SystemRead, PolicyRead}),
	role(BreakGlass, hcp.ScopeOps, OpsActions()),
}

// sealed is what a role of emergencies allows before the glass is broken.
var sealed = role(BreakGlass, hcp.ScopeOps, []Action{GlassBreak})

// CustomRole is RoleSet.Custom for the kinds of this release.
func CustomRole(r hcp.CustomRole) Role { return releaseRoles.Custom(r) }

// ActionsOf is RoleSet.Actions for the kinds of this release.
func ActionsOf(s hcp.Scope) []Action { return releaseRoles.Actions(s) }

// Roles is RoleSet.BuiltIn for the kinds of this release.
func Roles() []Role { return releaseRoles.BuiltIn() }

// RoleNamed is RoleSet.Named for the kinds of this release.
func RoleNamed(name string) (Role, bool) { return releaseRoles.Named(name) }
