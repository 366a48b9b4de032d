package hcp

import (
	"slices"
	"strings"
	"time"
)

// FreezeID names a freeze.
type FreezeID string

// KindFreeze is the prefix of a freeze's id.
const KindFreeze IDKind = "frz"

// FreezeScope is what a freeze covers.
type FreezeScope string

const (
	FreezeAll     FreezeScope = "all"
	FreezeCluster FreezeScope = "cluster"
	FreezeProject FreezeScope = "project"
	FreezeVerb    FreezeScope = "verb" // one kind of job, everywhere
)

// FreezeScopes lists every scope.
func FreezeScopes() []FreezeScope {
	return []FreezeScope{FreezeAll, FreezeCluster, FreezeProject, FreezeVerb}
}

// Freeze is an operator's hold on work: while it stands no command of its scope
// is taken, and jobs of it make no further step. What is out at a hypervisor ends,
// and reads go on.
type Freeze struct {
	ID     FreezeID    `json:"id"`
	Scope  FreezeScope `json:"scope" enum:"all,cluster,project,verb"`
	Target string      `json:"target,omitempty" doc:"ID of the cluster or project, or a job kind such as vm.create"`
	Name   string      `json:"name,omitempty" doc:"Name of the target when it was frozen"`
	Reason string      `json:"reason"`
	// Observe marks observe mode: the store went back in time, and HCP only looks
	// until somebody has judged what it would do.
	Observe bool `json:"observe,omitempty"`
	// StoreOnly says that the cause of observe mode shows that the store went back without the nodes' data directories.
	StoreOnly bool `json:"store_only,omitempty" doc:"Only the database is known to have been restored, and not the data directories"`
	// Marker is the VM whose machine showed that the store went back in time.
	Marker VMID      `json:"marker,omitempty"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
}

// Judged is what operators have seen when they ended observe mode.
type Judged struct {
	// Marker bounds the ids of VMs that the store does not know and a machine may
	// carry: up to it such a one is an orphan, and no sign of a restore any more.
	Marker VMID `json:"marker"`
	// At is when. A record that is older says nothing about the machine of its VM: what
	// a restored database calls residue may serve somebody since.
	At time.Time `json:"at,omitzero"`
}

// Covers reports whether the review settled a marker. One that was dated in the future settles only
// itself, because it would otherwise hide every restore until that date.
func (j Judged) Covers(marker VMID) bool {
	return marker == j.Marker || marker < j.Marker && (j.At.IsZero() || !marker.Time().After(j.At))
}

// ReasonDatabaseRestored is the reason of a job or a condition that a restore of the store has ended or caused.
const ReasonDatabaseRestored = "database_restored"

// JudgedID is the id of the one record of Judged.
const JudgedID = "judged"

// Observe is the freeze of observe mode.
func Observe(id FreezeID, reason string, at time.Time) Freeze {
	return Freeze{ID: id, Scope: FreezeAll, Observe: true, Reason: reason, By: "hcp", Since: at.UTC()}
}

// Key is the same for two freezes of the same thing: there is one at a time.
func (f Freeze) Key() string {
	if f.Observe {
		return "observe"
	}
	return string(f.Scope) + "/" + f.Target
}

// Covers reports whether the freeze holds work of that cluster, project and kind.
func (f Freeze) Covers(cluster ClusterID, project ProjectID, kind JobKind) bool {
	switch f.Scope {
	case FreezeAll:
		return true
	case FreezeCluster:
		return f.Target == string(cluster)
	case FreezeProject:
		return f.Target == string(project) || f.Target == string(project.Tenant())
	case FreezeVerb:
		return f.Target == string(kind)
	}
	return false
}

// Freezes are those that stand now.
type Freezes []Freeze

// Of is the freeze that holds such work, observe mode first; nil: none.
func (fs Freezes) Of(cluster ClusterID, project ProjectID, kind JobKind) *Freeze {
	var found *Freeze
	for i := range fs {
		if fs[i].Covers(cluster, project, kind) && (found == nil || fs[i].Observe) {
			found = &fs[i]
		}
	}
	return found
}

// Observing is the freeze of observe mode, or nil.
func (fs Freezes) Observing() *Freeze {
	if i := slices.IndexFunc(fs, func(f Freeze) bool { return f.Observe }); i >= 0 {
		return &fs[i]
	}
	return nil
}

// Refusal is what a caller hears whose command the freeze covers.
func (f Freeze) Refusal() *Error {
	if f.Observe {
		return Errorf(CodeConflict, "observe_mode", "HCP is in observe mode because its database was restored to an earlier state").
			WithHint("an operator must review the differences and run hcpctl system resume").WithDetail("since", f.Since)
	}
	return Errorf(CodeConflict, "frozen", "the operator has frozen %s", f.What()).
		WithHint("wait for the operator to lift the freeze").WithDetail("since", f.Since)
}

// Hold is the freeze as what keeps work from going on.
func (f Freeze) Hold() *HeldBy {
	h := &HeldBy{Kind: HoldFreeze, Since: f.Since, Text: "the operator has frozen " + f.What(), Detail: f.By + ": " + f.Reason}
	if f.Observe {
		h.Kind, h.Text = HoldObserve, "HCP is in observe mode because its database was restored to an earlier state"
	}
	return h
}

// Remedy is what ends the freeze.
func (f Freeze) Remedy() string {
	if f.Observe {
		return AsOperator + "review the differences, then resume the system"
	}
	return AsOperator + "lift the freeze"
}

// What says what is frozen, without a name that a tenant may not know.
func (f Freeze) What() string {
	switch f.Scope {
	case FreezeCluster:
		return "operations in this part of the zone"
	case FreezeProject:
		return "operations in this project"
	case FreezeVerb:
		_, word, _ := strings.Cut(f.Target, ".")
		return "all " + word + " operations"
	}
	return "all VM operations"
}

// HeldBy says what keeps work from going on.
type HeldBy struct {
	Kind  HoldKind  `json:"kind" enum:"queue,cap,rate,breaker,maintenance,freeze,observe_mode,first_look,moving,unreachable,vm_queue,retry,locked"`
	Since time.Time `json:"since,omitzero"`
	// Text is one clause: "12 are in front of it".
	Text string `json:"text"`
	// Detail is for operators: a freeze's reason and author, a breaker's last trouble.
	Detail string `json:"detail,omitempty"`
}

// HoldKind is the kind of a hold.
type HoldKind string

const (
	HoldQueue       HoldKind = "queue"        // every place at the hypervisor is taken
	HoldCap         HoldKind = "cap"          // as much of this kind runs as may
	HoldRate        HoldKind = "rate"         // the cluster's limit of calls in a second
	HoldBreaker     HoldKind = "breaker"      // the hypervisor failed too often in a row
	HoldMaintenance HoldKind = "maintenance"  // the cluster is in maintenance
	HoldFreeze      HoldKind = "freeze"       // an operator froze it
	HoldObserve     HoldKind = "observe_mode" // the store went back in time
	HoldLook        HoldKind = "first_look"   // the cluster's machines are listed first, after a start
	HoldMoving      HoldKind = "moving"       // the cluster goes to another node
	HoldUnreachable HoldKind = "unreachable"  // the hypervisor does not answer
	HoldVMQueue     HoldKind = "vm_queue"     // another job of the VM has the turn
	HoldRetry       HoldKind = "retry"        // the last attempt failed; the next has its time
	HoldLocked      HoldKind = "locked"       // another operation of the hypervisor has locked the VM
)
