// Package moveplan decides whether a VM can be moved to another cluster, and how. It changes nothing and reads no
// store: admission gathers the Facts, partly from the owners of the two clusters. Start reading at Make.
package moveplan

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Facts is everything that a plan depends on.
type Facts struct {
	Request  v1.MoveRequest
	VM       hcp.Known
	From, To hcp.Cluster
	// Candidates are all members of the VM's zone.
	Candidates []hcp.Candidate
	Networks   []hcp.Network     // of the zone
	Members    []hcp.GroupMember // of the VM's placement group
	// Subnets are those of the VM, each on the clusters where it is mapped to a VLAN.
	Subnets []hcp.Network
	// SecurityGroups are the names of the VM's groups.
	SecurityGroups []string
	// FirewallObstacle is what a cluster with hcp.CapSecurityGroups could not enforce for the VM.
	FirewallObstacle string

	// Source and Target are nil if the cluster was not asked or did not respond.
	Source *Source
	Target *Target
	// SourceErr and TargetErr are why it did not respond.
	SourceErr, TargetErr error
}

// Source is the response to hcp.VerbClusterCheckSource.
type Source struct {
	Hardware     drivers.Hardware `json:"hardware"`
	Snapshots    []string         `json:"snapshots,omitempty"`
	ForeignDisks []string         `json:"foreign_disks,omitempty"`
	// The tools are those of the node that owns the source, because it runs the job.
	HasQemuImg bool `json:"has_qemu_img"`
	HasV2V     bool `json:"has_v2v"`
}

// Target is the response to hcp.VerbClusterCheckTarget.
type Target = drivers.DiskTarget

// ReadSource asks a VM's hypervisor about it. It leaves the tools unset.
func ReadSource(ctx context.Context, d drivers.Driver, vm hcp.VM) (s Source, err error) {
	reader, is := drivers.As[drivers.DiskReader](d)
	if !is {
		return s, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the driver cannot export disks")
	}
	ctx = drivers.WithVolumesOf(ctx, vm)
	if s.Hardware, err = reader.Hardware(ctx, vm.ID, *vm.Ref); err != nil {
		return s, err
	}
	if snapshotter, is := drivers.As[drivers.Snapshotter](d); is {
		snapshots, err := snapshotter.Snapshots(ctx, *vm.Ref)
		if err != nil {
			return s, err
		}
		for _, snapshot := range snapshots {
			s.Snapshots = append(s.Snapshots, snapshot.Name)
		}
	}
	manager, is := drivers.As[drivers.DiskManager](d)
	if !is {
		return s, nil
	}
	volumes, err := manager.Volumes(ctx, vm.ID, *vm.Ref)
	for _, v := range volumes {
		if !v.IsOurs {
			s.ForeignDisks = append(s.ForeignDisks, v.Name)
		}
	}
	return s, err
}

// ReadTarget asks a hypervisor what it would make of a VM with a blank disk. moved is the VM as it would be there.
func ReadTarget(ctx context.Context, d drivers.Driver, moved hcp.VM, spec drivers.Spec) (Target, error) {
	writer, is := drivers.As[drivers.DiskWriter](d)
	if !is {
		return Target{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "the driver cannot import disks")
	}
	spec.BlankDisk = true
	target, err := writer.CheckTarget(drivers.WithVolumesOf(ctx, moved), spec)
	if err != nil {
		return target, err
	}
	volumes, err := EarlierVolumes(ctx, d, moved)
	if ctx.Err() != nil { // A stalled host has used up the time. The job searches again, with a deadline for each call.
		err = nil
	}
	target.Blockers = slices.Concat(target.Blockers, EarlierCopies(ctx, d, spec.VM, nil), volumes)
	return target, err
}

// CanAskSource reports whether the source can be expected to describe the VM. If not, Make says why.
func (f Facts) CanAskSource() bool {
	return f.VM.VM.Ref != nil && f.VM.Reachable() && can(f.From, hcp.CapDiskExport)
}

// CanAskTarget is CanAskSource for the target.
func (f Facts) CanAskTarget() bool {
	members := f.membersOn(f.To.ID)
	if !f.keepsPortSecurity() {
		return false // It would only repeat that blocker.
	}
	return f.To.ID != f.From.ID && f.VM.VM.Counterpart == nil && len(members) > 0 && members[0].Reachable && can(f.To, hcp.CapDiskImport)
}

func (f Facts) keepsPortSecurity() bool {
	vm := f.VM.VM
	return !vm.IsOnSubnet() || vm.NoPortSecurity || can(f.To, hcp.CapSubnets) || can(f.To, hcp.CapSecurityGroups) && f.FirewallObstacle == ""
}

func (f Facts) membersOn(cluster hcp.ClusterID) (members []hcp.Candidate) {
	for _, c := range f.Candidates {
		if c.Cluster == cluster {
			members = append(members, c)
		}
	}
	return members
}

// firmware prefers what the hypervisor reports, because the VM may have been changed outside HCP.
func (f Facts) firmware() hcp.Firmware {
	if f.Source != nil {
		return f.Source.Hardware.Firmware
	}
	return f.VM.VM.Image.Firmware
}

func can(c hcp.Cluster, k hcp.Capability) bool { return c.Info != nil && c.Info.Capabilities.Has(k) }
