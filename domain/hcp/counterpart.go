package hcp

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// IsMove reports whether a kind of job works on a VM's counterpart.
func (k JobKind) IsMove() bool {
	return k == JobMove || k == JobConfirmMove || k == JobRollBackMove || k == JobReconcileMove
}

// HasCounterpartAt reports whether a provider ID of a cluster is the VM's counterpart.
func (v VM) HasCounterpartAt(cluster ClusterID, ref string) bool {
	c := v.Counterpart
	return c != nil && c.Cluster == cluster && (c.Ref != nil && c.Ref.ID == ref || slices.Contains(c.SentRefs, ref))
}

// IsMoveOverdue reports whether the VM has had its counterpart for more than a week.
func (v VM) IsMoveOverdue(now time.Time) bool {
	return v.Counterpart != nil && now.Sub(v.Counterpart.Since) > 7*24*time.Hour
}

// Switched returns a copy of the VM in which it and its counterpart have changed places.
func (v VM) Switched() VM {
	other, own := *v.Counterpart, *v.Counterpart
	own.Site = Site{Cluster: v.Cluster, Pool: v.Pool, Artefact: v.Image.Artefact, NICs: v.NICs, Seat: Seat{Host: v.Host}}
	own.ProviderName, own.Ref, own.Volumes, own.IsSource = v.ProviderName, v.Ref, v.Volumes, !other.IsSource
	own.CreateIntent, own.SentRefs, own.LateUntil = v.CreateIntent, v.SentRefs, v.LateUntil
	own.CopyID, own.Origin = v.CopyID, v.Origin

	v.GoTo(other.Site)
	v.ProviderName, v.Ref, v.Volumes, v.Counterpart = other.ProviderName, other.Ref, other.Volumes, &own
	v.CreateIntent, v.SentRefs, v.LateUntil = other.CreateIntent, other.SentRefs, other.LateUntil
	v.CopyID, v.Origin = other.CopyID, other.Origin
	return v.Clone()
}

// ChangeCounterpart applies a change that is written for a VM to its counterpart, if it has one.
func (v *VM) ChangeCounterpart(change func(*VM)) {
	if v.Counterpart != nil {
		other := v.Switched()
		change(&other)
		v.Counterpart = other.Switched().Counterpart
	}
}

// counterpartDueAt is when a target that a lost call may have created after its move had failed is deleted.
func (v VM) counterpartDueAt() time.Time {
	if c := v.Counterpart; c != nil && !c.IsSource && c.Ref == nil {
		return c.LateUntil
	}
	return time.Time{}
}

// StoredUnder returns the ID under which the hypervisor stores the volume, or "" if that is the ID of its VM.
func (v Volume) StoredUnder() VMID { return cmp.Or(v.Home, v.CopyID) }

// CopyIDFor returns the ID under which a move to a cluster stores the VM's files. It is the same for every move there, so
// a restored store finds the files of a VM that has left the cluster and returned since.
func CopyIDFor(vm VMID, cluster ClusterID) VMID {
	sum := sha256.Sum256([]byte(string(vm) + "/" + string(cluster)))
	sum[6] = sum[6]&0x0f | 0x70 // Every ID has the form of a version 7 UUID.
	return VMID(string(KindVM) + "_" + hex.EncodeToString(sum[:16]))
}

// CopyOn returns the VM with the copy IDs that it gets on another cluster, and volumes that have yet to be created. A file
// that returns to its origin gets its first name again. id is empty for a move that an earlier release has accepted.
func (v VM) CopyOn(cluster ClusterID, id VMID) VM {
	place := func(origin ClusterID) (ClusterID, VMID) {
		origin = cmp.Or(origin, v.Cluster)
		if id == "" || origin == cluster {
			return "", ""
		}
		return origin, id
	}
	v.Origin, v.CopyID = place(v.Origin)
	v.Volumes = slices.Clone(v.Volumes)
	for i := range v.Volumes {
		one := &v.Volumes[i]
		one.State, one.Storage, one.Class, one.Pool = VolumeCreating, "", "", ""
		one.MigratedTo, one.Leftover, one.IsInDoubt = "", "", false
		one.Origin, one.CopyID = place(one.Origin)
	}
	return v
}
