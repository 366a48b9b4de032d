package servicevms

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	// ObserveEvery is short enough for a failover to show.
	ObserveEvery = 5 * time.Second
	// ConditionNoPrimary is that of a group that takes no writes, as far as HCP can tell. Its reason is
	// ReasonFailingOver while a majority is there to elect one.
	ConditionNoPrimary, ReasonFailingOver = "no_primary", "failing_over"

	// replaceAfter is how long a member may be down. It leaves time for a reboot of its host.
	replaceAfter = 10 * time.Minute
	// growAtPercent is the use of a volume at which all grow.
	growAtPercent = 70
	// windowLength is the time in which an upgrade may begin.
	windowLength = 4 * time.Hour
)

// Observe is part of the kind's Observe.
func (g Group[S, T, C]) Observe(ctx context.Context, o *kind.Object[S, T], see kind.Sight) (View, kind.Finding, error) {
	spec, state := g.Of(o)
	view, err := Look(ctx, see.Store, o.ID, see.Now)
	if err := cmp.Or(err, state.measureVolumes(ctx, see.Store, o.Project, o.PartID)); err != nil {
		return view, kind.Finding{}, err
	}
	if err := state.findMissingVolumes(ctx, see); err != nil {
		return view, kind.Finding{}, err
	}
	found := view.diagnose(spec, state)
	if _, err := g.ShapeOf(ctx, see.Store, state, state.Proven.Image, string(state.Proven.Flavor)); err != nil {
		Note(&found, "not_repairable", "no_new_vm", "HCP could not replace a lost member: "+hcp.AsError(err).Message)
	}
	if view.awaitsRetry(state, o.LastJob) {
		found.Repair = view.upkeep(spec, state)
	}
	found.Repair = view.alternate(found.Repair, view.upkeep(spec, state), o.LastJob)
	if found.Repair != nil && found.Repair.Verb == verbReplace {
		census, err := TakeCensus(ctx, see.Store, see.Now)
		if err != nil || census.IsBraked() {
			found.Repair = view.upkeep(spec, state)
			Note(&found, "repair_paused", "many_silent", "many service VMs of the cloud are silent, so HCP replaces none by itself")
		}
		return view, found, err
	}
	isSound := o.State == hcp.ResourceActive && view.allBut("", Member.IsHealthy) && !view.IsAhead()
	if found.Repair == nil && isSound && isInWindow(spec.MaintenanceWindow, see.Now) && checkHosts(ctx, see.Store, view.Members...) == nil {
		// An image that is not ready is for the operator's preflight to report.
		if image, err := g.imageOf(ctx, see.Store, state, ""); err == nil && image.ID != state.Proven.Image && image.ID != state.TriedImage {
			found.Repair = &kind.Repair{Verb: verbUpgrade, Reason: "maintenance_window"}
		}
	}
	if o.Activity == "" && state.TriedImage != "" && state.TriedImage != state.Proven.Image {
		Note(&found, "upgrade_incomplete", "upgrade_failed", "an upgrade did not finish, and HCP does not repeat it; run upgrade to try again")
	}
	err = g.observeLeftovers(ctx, o, see, view, &found)
	return view, found, err
}

// Note adds a condition, unless the finding has one of its type.
func Note(f *kind.Finding, conditionType, reason, message string) {
	if !slices.ContainsFunc(f.Conditions, func(c hcp.Condition) bool { return c.Type == conditionType }) {
		f.Conditions = append(f.Conditions, hcp.Condition{Type: conditionType, Reason: reason, Message: message})
	}
}

// diagnose says what is wrong with a group, and what HCP should do about it.
func (v View) diagnose(spec Spec, state *State) (found kind.Finding) {
	heard := slices.DeleteFunc(slices.Clone(v.Members), func(m Member) bool { return !m.IsHeard() })
	switch {
	case v.Leader().Name != "":
	case len(heard) > 1:
		Note(&found, ConditionNoPrimary, ReasonFailingOver, "no member reports that it takes writes, and the members are electing one")
	default:
		Note(&found, ConditionNoPrimary, "members_down", "no member reports that it takes writes")
	}
	if v.IsAhead() {
		Note(&found, "settings_withheld", errRestored.Reason, errRestored.Message+"; "+errRestored.Hint)
	}
	isOverdue := v.now.Sub(time.UnixMilli(v.Generation())) > time.Minute
	for _, m := range v.Members {
		if !m.IsHealthy() {
			Note(&found, "degraded", "member_"+string(m.Health), v.trouble(m))
		} else if m.Applied < v.Generation() && isOverdue {
			Note(&found, "member_behind", "not_applied", v.trouble(m))
		}
		if !state.Site.SharesHosts && !v.allBut(m.Name, m.isApartFrom) {
			Note(&found, "not_apart", "shared_host", "the hypervisor has put member "+m.Name+" on the host of another, "+
				"whose failure would stop both; ask the operator to migrate it")
		}
	}
	for _, m := range heard {
		for _, c := range m.Conditions {
			if leader := v.Leader().Name; c.Type == "read_only" && leader != "" && leader != m.Name { // The group still takes writes.
				c.Type = "replica_full"
			}
			Note(&found, c.Type, c.Reason, "member "+m.Name+": "+c.Message)
		}
		if has := state.member(m.Name).StorageGiB; m.isFilling(has) {
			Note(&found, "storage_low", "volume_filling", fmt.Sprintf("member %s uses more than %d%% of %d GiB; it grows up to %d GiB "+
				"(max_storage_gib) if the quota allows", m.Name, growAtPercent, has, spec.MaxStorageGiB))
		}
	}
	found.Repair = cmp.Or(v.replacement(state), v.upkeep(spec, state))
	return found
}

func (m Member) isApartFrom(other Member) bool {
	return m.host() == "" || m.host() != other.host() || m.vm.VM.VM.Cluster != other.vm.VM.VM.Cluster
}

func (m Member) isFilling(gib int) bool {
	return m.IsHeard() && m.Metrics[protocol.MetricDiskUsedBytes] > int64(gib)<<30/100*growAtPercent
}

// parseWindow returns the time from the start of the week.
func parseWindow(window string) (_ time.Duration, isValid bool) {
	name, clock, _ := strings.Cut(window, ":")
	weekday := slices.Index([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, name)
	at, err := time.Parse("15:04", clock)
	return intoWeek(weekday, at), weekday >= 0 && err == nil
}

func intoWeek(weekday int, at time.Time) time.Duration {
	return time.Duration((weekday*24+at.Hour())*60+at.Minute()) * time.Minute
}

func isInWindow(window string, now time.Time) bool {
	const week = 7 * day
	start, _ := parseWindow(window) // Admit has checked it.
	return (intoWeek(int(now.UTC().Weekday()), now.UTC())-start+week)%week < windowLength
}
