package hcp

import (
	"encoding/json"
	"slices"
	"time"
)

// The views are what a tenant sees: no provider id, host name or endpoint. They
// live in the domain because the bytes of an accepted command are made and
// stored by the VM's actor, in the commit that accepts it.

// VMView is the tenant's shape of a VM.
type VMView struct {
	ID                 VMID              `json:"id" doc:"ID of the VM"`
	LRN                string            `json:"lrn"`
	Name               string            `json:"name"`
	Project            ProjectID         `json:"project"`
	Zone               string            `json:"zone" doc:"Name of the zone"`
	State              State             `json:"state" enum:"creating,starting,running,stopping,stopped,restarting,deleting,deleted,error,unknown,paused,suspended,binned"`
	Lifecycle          Lifecycle         `json:"lifecycle" enum:"creating,active,deleting,deleted,error,binned"`
	Power              Power             `json:"power" enum:"running,stopped,paused,suspended,unknown"`
	LastSeen           *LastSeen         `json:"last_seen,omitempty" doc:"The last power state that the hypervisor reported, and when"`
	Activity           string            `json:"activity,omitempty" doc:"Kind of the active job, or undo while the job is rolling back"`
	Waiting            *Waiting          `json:"waiting,omitempty" doc:"Why the active job is waiting, and until when"`
	Desired            DesiredView       `json:"desired"`
	Observed           *ObservedView     `json:"observed,omitempty"`
	Reconcile          Reconcile         `json:"reconcile" doc:"How HCP reconciles fields that are changed outside HCP"`
	Drift              []Drift           `json:"drift,omitempty" doc:"Fields that differ from the desired state"`
	Addresses          []Address         `json:"addresses"`
	FloatingIPs        []string          `json:"floating_ips,omitempty" doc:"Addresses of the floating IPs that are attached to the VM, with IPv4 first. Only get and list return them"`
	Hostname           string            `json:"hostname"`
	Image              ImagePinView      `json:"image"`
	Rebuilds           int               `json:"rebuilds,omitempty" doc:"How often the VM was rebuilt. Each rebuild gives the guest new SSH host keys"`
	RestoredFrom       string            `json:"restored_from,omitempty" doc:"ID of the backup from which the VM was created"`
	ISO                *ISOView          `json:"iso,omitempty" doc:"The ISO image in the VM's drive"`
	Flavor             FlavorView        `json:"flavor"`
	Snapshots          []SnapshotView    `json:"snapshots" nullable:"false"`
	PlacementGroup     string            `json:"placement_group,omitempty" doc:"Name of the VM's placement group"`
	Networks           []string          `json:"networks,omitempty" doc:"Names of the VM's networks, one per NIC. Omitted if the VM uses the cluster's default network"`
	FixedAddresses     map[string]string `json:"fixed_addresses,omitempty" doc:"Static IP addresses, by network"`
	MACAddresses       map[string]string `json:"mac_addresses,omitempty" doc:"MAC addresses of the VM's NICs, by network. They never change"`
	SecureBoot         bool              `json:"secure_boot,omitempty" doc:"Whether the VM was created with Secure Boot"`
	TPM                bool              `json:"tpm,omitempty" doc:"Whether the VM was created with a virtual TPM 2.0"`
	NICs               []NICView         `json:"nics,omitempty" doc:"The VM's NICs in their order. Omitted for a VM that is adopted or on the default network, until a NIC is added"`
	SecurityGroups     []string          `json:"security_groups,omitempty" doc:"IDs of the VM's security groups"`
	PortSecurity       *bool             `json:"port_security,omitempty" doc:"Whether the VM's traffic on subnets is filtered. Omitted if it is true and the VM is on no subnet"`
	Labels             map[string]string `json:"labels"`
	Owner              string            `json:"owner"`
	Parent             string            `json:"parent,omitempty" doc:"ID of the resource that owns the VM and deletes it"`
	Description        string            `json:"description"`
	DeletionProtection bool              `json:"deletion_protection"`
	AutoRestart        *bool             `json:"auto_restart,omitempty" doc:"Whether HCP restarts the VM after a crash or a reboot of its host. Omitted by servers that lack the setting"`
	Volumes            []VolumeView      `json:"volumes,omitempty" doc:"Data volumes, in addition to the boot disk"`
	ExpiresAt          *time.Time        `json:"expires_at,omitempty" doc:"When the VM expires. It is stopped at this time and deleted 24 hours later unless deletion protection is enabled"`
	BinnedUntil        *time.Time        `json:"binned_until,omitempty" doc:"When the VM is permanently deleted from the recycle bin"`
	Generation         int64             `json:"generation"`
	CreatedAt          time.Time         `json:"created_at"`
	UpdatedAt          time.Time         `json:"updated_at"`
	LastJob            *LastJob          `json:"last_job,omitempty"`
	Conditions         []Condition       `json:"conditions"`

	Health        Health `json:"health,omitempty" enum:"ok,degraded,failing,unknown" doc:"Whether the VM does its job"`
	HealthReason  string `json:"health_reason,omitempty" doc:"Why the health is not ok: the type of the worst condition, or a word for the state"`
	HealthMessage string `json:"health_message,omitempty" doc:"The reason as a sentence"`
}

type LastSeen struct {
	Power Power     `json:"power"`
	At    time.Time `json:"at"`
}

type DesiredView struct {
	Power Power `json:"power" enum:"running,stopped"`
}

// ObservedView is what the hypervisor shows, as far as a tenant may see it.
type ObservedView struct {
	Power      Power     `json:"power"`
	VCPUs      int       `json:"vcpus,omitempty"`
	MemoryMiB  int       `json:"memory_mib,omitempty"`
	ObservedAt time.Time `json:"observed_at"`
}

// Address is one address of the guest and where it is known from.
type Address struct {
	IP     string `json:"ip"`
	Source string `json:"source" enum:"lease,agent,arp,provider"`
}

type ImagePinView struct {
	ID      ImageID `json:"id"`
	Name    string  `json:"name"`
	Version string  `json:"version"`
	SHA256  string  `json:"sha256"`
}

type FlavorView struct {
	ID        FlavorID `json:"id"`
	Name      string   `json:"name"`
	VCPUs     int      `json:"vcpus"`
	MemoryMiB int      `json:"memory_mib"`
	DiskGiB   int      `json:"disk_gib"`
	GPUs      int      `json:"gpus,omitempty"`
	GPUPool   string   `json:"gpu_pool,omitempty"`
}

// JobView is the tenant's shape of a job.
type JobView struct {
	ID            JobID         `json:"id"`
	LRN           string        `json:"lrn"`
	Kind          JobKind       `json:"kind"`
	State         JobState      `json:"state" enum:"queued,running,waiting,cancelling,succeeded,failed,cancelled,needs_attention"`
	Target        JobTarget     `json:"target"`
	Phase         Phase         `json:"phase" enum:"forward,undo"`
	Steps         []StepView    `json:"steps"`
	Progress      int           `json:"progress" minimum:"0" maximum:"100"`
	Error         *Fault        `json:"error,omitempty"`
	Residue       []ResidueView `json:"residue"`
	Cancelling    string        `json:"cancelling,omitempty" doc:"Why the job is being cancelled: asked (by request) or deleted (the VM is being deleted)"`
	Abandoned     *Abandonment  `json:"abandoned,omitempty" doc:"Set if an operator abandoned the job"`
	RequestedBy   string        `json:"requested_by"`
	Trigger       string        `json:"trigger,omitempty" doc:"Why HCP started the job without a request, such as host_reboot"`
	NextAttemptAt *time.Time    `json:"next_attempt_at,omitempty"`
	CreatedAt     time.Time     `json:"created_at"`
	StartedAt     *time.Time    `json:"started_at,omitempty"`
	FinishedAt    *time.Time    `json:"finished_at,omitempty"`
	Deadline      time.Time     `json:"deadline"`
	TraceID       string        `json:"trace_id"`

	ParentID string  `json:"parent_id,omitempty" doc:"The job or bulk operation that submitted this job"`
	Children []Child `json:"children,omitempty" doc:"The requests that this job has submitted"`

	Volumes []AffectedVolume `json:"volumes,omitempty" doc:"The volumes that a revert or the rollback of a move changes"`

	Warnings []string `json:"warnings,omitempty" nullable:"false" doc:"Side effects of the job, or a change that is not yet in force everywhere"`
}

type JobTarget struct {
	ID   VMID   `json:"id"`
	LRN  string `json:"lrn"`
	Name string `json:"name"`
}

type StepView struct {
	Name        string     `json:"name"`
	State       StepState  `json:"state" enum:"pending,running,waiting,succeeded,failed,skipped,undoing,undone,undo_failed"`
	Attempts    int        `json:"attempts"`
	StartedAt   *time.Time `json:"started_at,omitempty"`
	FinishedAt  *time.Time `json:"finished_at,omitempty"`
	Deadline    *time.Time `json:"deadline,omitempty"`
	Cancellable bool       `json:"cancellable"`
	Note        string     `json:"note,omitempty"`
	Error       *Fault     `json:"error,omitempty"`
	Wait        string     `json:"wait,omitempty" doc:"What a running step is waiting for"`
}

type ResidueView struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Where string `json:"where,omitempty" doc:"Name of the zone"`
}

// AcceptedView is the body of every 202.
type AcceptedView struct {
	ResourceID VMID    `json:"resource_id"`
	JobID      JobID   `json:"job_id"`
	Resource   VMView  `json:"resource"`
	Job        JobView `json:"job"`
}

// Observed is the row that the provider actor keeps of a VM, apart from the VM's own.
type Observed struct {
	VM        VMID      `json:"vm"`
	Cluster   ClusterID `json:"cluster"`
	Power     Power     `json:"power"`
	Host      string    `json:"host,omitempty"` // operators only
	VCPUs     int       `json:"vcpus,omitempty"`
	MemoryMiB int       `json:"memory_mib,omitempty"`
	DiskGiB   int       `json:"disk_gib,omitempty"`
	Disks     int       `json:"disks,omitempty"`
	Addresses []Address `json:"addresses,omitempty"`
	Missing   bool      `json:"missing,omitempty"` // a healthy provider said "not found"
	At        time.Time `json:"at"`

	HAManaged bool `json:"ha_managed,omitempty"` // The hypervisor's high availability restarts the VM.
	// SeenAt is the At of the last row that was not Missing. It is set only with Missing.
	SeenAt time.Time `json:"seen_at,omitzero"`
}

// Known is a VM with what its provider shows of it: the input of a view.
type Known struct {
	VM           VM
	Observed     *Observed
	Reachability *Reachability // of the VM's cluster; nil: never probed
}

// Reachable reports whether the provider's word about this VM is current: its cluster
// answers, and so does the host on which the VM was seen last.
func (k Known) Reachable() bool {
	return k.Reachability == nil || k.Reachability.Reachable && !k.OnLostHost()
}

// OnLostHost reports whether the cluster says that the VM's host does not answer.
func (k Known) OnLostHost() bool {
	return k.Reachability != nil && k.Observed != nil && k.Observed.Host != "" && slices.Contains(k.Reachability.Unreached, k.Observed.Host)
}

// power is the VM's power as HCP may claim it now: unknown while the provider
// does not answer, with the last word apart.
func (k Known) power() (Power, *LastSeen) {
	last := LastSeen{Power: k.VM.Power, At: k.VM.PowerAt}
	if k.Observed != nil && k.Observed.At.After(k.VM.PowerAt) && !k.Observed.Missing {
		last = LastSeen{Power: k.Observed.Power, At: k.Observed.At}
	}
	if k.VM.Ref == nil && last.At.IsZero() || k.VM.Lifecycle == LifecycleDeleted {
		return k.VM.Power, nil
	}
	if !k.Reachable() {
		return PowerUnknown, &last
	}
	return last.Power, &last
}

// Turns is what becomes of the VM's power and state in a tenant's eyes when its
// cluster or host goes away, or comes back; ok is false when that changes nothing.
func (k Known) Turns(was, is Reachability) (data EventData, ok bool) {
	before, after := k, k
	before.Reachability, after.Reachability = &was, &is
	from, to := before.View(), after.View()
	data = EventData{Name: to.Name, Zone: to.Zone, OldState: from.State, NewState: to.State, OldPower: from.Power, NewPower: to.Power}
	sizes := k.VM.Flavor.Sizes()
	data.Sizes = &sizes
	return data, from.Power != to.Power
}

// state is the VM's as HCP may claim it now.
func (k Known) state() State {
	power, _ := k.power()
	return DeriveState(k.VM.Lifecycle, power, k.VM.Activity)
}

// View is the tenant's sight of a VM.
func (k Known) View() VMView {
	v, autoRestart := k.VM, k.VM.AutoRestart
	power, seen := k.power()
	view := VMView{
		ID: v.ID, LRN: LRNOfVM(v.Region, v.Project, v.ID), Name: v.Name, Project: v.Project, Zone: v.ZoneName,
		State: k.state(), Lifecycle: v.Lifecycle, Power: power, LastSeen: seen,
		Activity: string(v.Activity), Waiting: v.Waiting, Desired: DesiredView{v.Desired.Power},
		Reconcile: Reconcile{Power: v.Reconcile.OfPower()}, Drift: k.Drift(), Addresses: []Address{}, Hostname: v.Hostname,
		Image:  ImagePinView{v.Image.ID, v.Image.Name, v.Image.Version, v.Image.SHA256},
		Flavor: FlavorView(v.Flavor), Snapshots: v.SnapshotViews(), Labels: v.Labels, Owner: v.Owner, Description: v.Description,
		DeletionProtection: v.DeletionProtection, ExpiresAt: timePtr(v.ExpiresAt), Generation: v.Generation, CreatedAt: v.CreatedAt, UpdatedAt: v.UpdatedAt,
		LastJob: v.LastJob, Conditions: v.Conditions, AutoRestart: &autoRestart, Parent: v.Parent,
		SecureBoot: v.SecureBoot, TPM: v.TPM,
	}
	if len(v.Volumes) > 0 {
		view.Volumes = k.VolumeViews()
	}
	view.ISO = v.ISO.view()
	if v.Bin != nil {
		view.BinnedUntil = timePtr(v.Bin.Until)
	}
	if v.Group != nil {
		view.PlacementGroup = v.Group.Name
	}
	view.Rebuilds, view.RestoredFrom = v.Rebuilds, v.RestoredFrom
	view.Networks, view.NICs = v.Networks, v.NICViews()
	view.FixedAddresses = byNetwork(view.NICs, func(n NICView) string { return n.Address })
	view.MACAddresses = byNetwork(view.NICs, func(n NICView) string { return n.MAC })
	if view.Labels == nil {
		view.Labels = map[string]string{}
	}
	if view.Conditions == nil {
		view.Conditions = []Condition{}
	}
	if o := k.Observed; o != nil && v.Lifecycle != LifecycleDeleted {
		view.Observed = &ObservedView{Power: o.Power, VCPUs: o.VCPUs, MemoryMiB: o.MemoryMiB, ObservedAt: o.At}
		if o.Addresses != nil && power == PowerRunning {
			view.Addresses = o.Addresses
		}
	}
	if v.NoPortSecurity || v.IsOnSubnet() {
		view.SecurityGroups, view.PortSecurity = v.SecurityGroups, new(!v.NoPortSecurity)
		view.Addresses = v.withSubnetAddresses(view.Addresses)
	}
	view.setHealth(k.assess(&view))
	return view
}

// View is the tenant's sight of a job.
func (j Job) View() JobView {
	v := JobView{
		ID: j.ID, LRN: LRNOfJob(j.Region, j.Project, j.ID), Kind: j.Kind, State: j.State, Phase: j.Phase,
		Target: JobTarget{j.VM, j.TargetLRN(), j.VMName}, Steps: make([]StepView, 0, len(j.Steps)),
		Progress: j.Progress(), Error: j.Error, Residue: make([]ResidueView, 0, len(j.Residue)),
		NextAttemptAt: timePtr(j.NextAttemptAt), CreatedAt: j.CreatedAt, StartedAt: timePtr(j.StartedAt),
		FinishedAt: timePtr(j.FinishedAt), Deadline: j.Deadline, TraceID: j.TraceID, Trigger: j.Params.Trigger, Children: j.Children,
		Volumes: j.Params.Affected, Warnings: j.warnings(),
	}
	if j.Parent != nil && !j.Parent.Ops {
		v.ParentID = j.Parent.ID
	}
	if j.Abandoned != nil {
		v.Abandoned = &Abandonment{Actor: "operator", Reason: "abandoned", At: j.Abandoned.At}
	}
	if j.Cancel != nil {
		v.Cancelling = j.Cancel.Reason
	}
	if len(j.Requests) > 0 {
		v.RequestedBy = j.Requests[0].Actor
	}
	for _, s := range j.Steps {
		v.Steps = append(v.Steps, StepView{s.Name, s.State, s.Attempts, timePtr(s.StartedAt), timePtr(s.FinishedAt),
			timePtr(s.Deadline), s.Cancellable, s.Note, s.Error, s.waitingFor()})
	}
	for _, r := range j.Residue {
		v.Residue = append(v.Residue, ResidueView{r.Kind, r.Name, r.Where})
	}
	return v
}

// waitingFor is empty for a step that has ended, whatever it last waited for.
func (s Step) waitingFor() string {
	if s.State != StepRunning && s.State != StepUndoing {
		return ""
	}
	return s.Wait
}

// AcceptedBody renders the 202 of a command; a replay returns these bytes.
func AcceptedBody(vm Known, job Job) ([]byte, error) {
	return json.Marshal(AcceptedView{ResourceID: vm.VM.ID, JobID: job.ID, Resource: vm.View(), Job: job.View()})
}

func timePtr(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
