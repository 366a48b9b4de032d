package servicevms

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// silentAfter is the age at which a report no longer counts.
const silentAfter = 3 * heartbeatEvery

// Health is that of a member.
type Health string

// The values of Health.
const (
	Healthy   Health = "healthy"
	Unhealthy Health = "unhealthy" // Its engine does not serve, by its own word or that of all others.
	Silent    Health = "silent"    // Its agent does not report, and its engine may well serve.
	Lost      Health = "lost"      // Its hypervisor no longer has its VM or its volume.
)

// View is what the store knows of a group at one time.
type View struct {
	roster
	Members []Member

	version int64
	now     time.Time
}

// Member is one member of a View. Its report is the last one, however old.
type Member struct {
	protocol.Report
	Name, Address string
	Health        Health
	ReportedAt    time.Time

	vm      kind.Seen
	movedAt time.Time
}

// Look reads a group. It has no members before its first document and after its deletion.
func Look(ctx context.Context, store persistence.Store, group string, now time.Time) (View, error) {
	r, version, err := read[roster](ctx, store, recordGroup, group)
	view := View{roster: r, version: version, now: now}
	for _, s := range r.Seats {
		vm, vmErr := kind.See(ctx, store, resource.Part{Kind: kind.VM, ID: string(s.VM)})
		c, _, err := read[contact](ctx, store, recordMember, memberID(group, s.Name))
		if err := cmp.Or(vmErr, err); err != nil {
			return View{}, err
		}
		if c.VM != s.VM {
			c = contact{}
		}
		view.Members = append(view.Members, Member{
			Report: c.Report, Name: s.Name, Address: s.address(), ReportedAt: c.At, vm: vm, movedAt: c.MovedAt,
		})
	}
	if view.IsAhead() {
		if _, latest, err := read[roster](ctx, store, recordGroup, group); err == nil && latest != version { // It has just changed.
			return Look(ctx, store, group, now)
		}
	}
	view.simulate()
	view.assess()
	return view, err
}

func (v View) assess() {
	for i, m := range v.Members {
		switch health := &v.Members[i].Health; {
		case m.vm.IsLost() || m.vm.HasLostVolume():
			*health = Lost
		case v.now.Sub(m.ReportedAt).Abs() > silentAfter:
			*health = Silent
		case !m.IsReady:
			*health = Unhealthy
		default:
			*health = Healthy
		}
	}
	for i, m := range v.Members {
		if m.Health == Healthy && v.isDisowned(m) {
			v.Members[i].Health = Unhealthy
		}
	}
}

// isDisowned reports whether a member has peers, and all of them report that they have lost it.
func (v View) isDisowned(m Member) bool {
	hasLostIt := func(peer Member) bool { return peer.IsHeard() && slices.Contains(peer.Unreachable, m.Name) }
	return len(v.Members) > 1 && v.allBut(m.Name, hasLostIt)
}

func (v View) allBut(name string, is func(Member) bool) bool {
	return !slices.ContainsFunc(v.Members, func(m Member) bool { return m.Name != name && !is(m) })
}

// Exists reports whether the group has documents.
func (v View) Exists() bool { return v.version > 0 }

// IsHeard reports whether the member's report is current.
func (m Member) IsHeard() bool { return m.Health == Healthy || m.Health == Unhealthy }

// IsHealthy reports whether the member's engine serves.
func (m Member) IsHealthy() bool { return m.Health == Healthy }

func (m Member) power() hcp.Power {
	if m.vm.IsLost() {
		return hcp.PowerUnknown
	}
	return m.vm.VM.View().Power
}

// host returns "" if it is not known.
func (m Member) host() string {
	switch known := m.vm.VM; {
	case m.vm.IsLost() || known.VM.Ref == nil:
		return ""
	case known.Observed != nil:
		return known.Observed.Host
	default:
		return known.VM.Ref.Host
	}
}

// Member returns zero for a name that is no member's.
func (v View) Member(name string) Member {
	if i := slices.IndexFunc(v.Members, func(m Member) bool { return m.Name == name }); i >= 0 {
		return v.Members[i]
	}
	return Member{}
}

// Leader returns the member that takes writes, or zero. The report of a former one stays current for a while.
func (v View) Leader() (leader Member) {
	for _, m := range v.Members {
		if m.IsLeader && m.IsHealthy() && m.ReportedAt.After(leader.ReportedAt) {
			leader = m
		}
	}
	return leader
}

// DNSServers returns those of the tenant's subnet, as a member's VM has them.
func (v View) DNSServers() []string {
	for _, m := range v.Members {
		if vm := m.vm.VM; vm != nil && len(vm.VM.NICs) > 0 {
			return vm.VM.NICs[len(vm.VM.NICs)-1].DNS
		}
	}
	return nil
}

// HasApplied reports whether a member has the newest document in force.
func (v View) HasApplied(m Member) bool { return m.Applied == v.Generation() }

// IsAhead reports whether a member has a document that the store has lost in a restore.
func (v View) IsAhead() bool {
	return slices.ContainsFunc(v.Members, func(m Member) bool { return !v.descendsFrom(m.Received) })
}

// trouble says why a member is not healthy and up to date.
func (v View) trouble(m Member) string {
	switch who := "member " + m.Name; {
	case m.vm.HasLostVolume():
		return who + " has lost its volume"
	case m.Health == Lost:
		return who + " has lost its VM"
	case m.Health == Silent && m.power() == hcp.PowerStopped && m.vm.VM.VM.Activity == "":
		return who + " is powered off"
	case m.ReportedAt.IsZero():
		return who + " has not reported since its VM was created"
	case m.Health == Silent:
		return who + " has not reported since " + m.ReportedAt.UTC().Format(time.RFC3339)
	case m.Rejection != "":
		return who + " has refused a change: " + m.Rejection
	case len(m.Conditions) > 0:
		return who + ": " + m.Conditions[0].Message
	case m.Health == Unhealthy:
		return who + " is not serving"
	default:
		return who + " has not applied the last change"
	}
}
