package servicevms

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// replacement never rests on silence alone.
func (v View) replacement(state *State) *kind.Repair {
	if v.IsAhead() {
		return nil
	}
	var due []ReplaceArgs
	for _, m := range v.Members {
		lacksVolume := m.vm.HasLostVolume() || m.Health == Lost && state.member(m.Name).isVolumeMissing
		switch {
		case lacksVolume && v.hasCopyBeside(m), isOutOfReach(m.vm) && v.isLongSilent(m) && v.canFence(m):
			due = append(due, ReplaceArgs{Member: m.Name, NewVolume: true})
		case m.vm.HasLostVolume():
		case m.Health == Lost, v.isDown(m), v.isLeftHalfway(m, state):
			due = append(due, ReplaceArgs{Member: m.Name})
		}
	}
	if len(due) == 0 {
		return nil
	}
	next := slices.IndexFunc(due, func(a ReplaceArgs) bool { return a.Member > state.Turn }) // One that keeps failing blocks no other.
	args := due[max(next, 0)]
	return &kind.Repair{Verb: verbReplace, Args: args, Reason: "member_" + string(v.Member(args.Member).Health)}
}

// findMissingVolumes notes those that were lost along with their VMs, which only the attach to the next VM finds out.
func (s *State) findMissingVolumes(ctx context.Context, see kind.Sight) error {
	for i, m := range s.Members {
		if !m.IsChanging {
			continue
		}
		seen, err := see.Part(ctx, m.vmSlot())
		if err != nil {
			return err
		}
		if seen.Exists() {
			last := seen.VM.VM.LastJob
			s.Members[i].isVolumeMissing = last != nil && last.Error != nil && last.Error.Reason == "volume_missing"
		}
	}
	return nil
}

// awaitsRetry leaves the owner a moment to repeat a resize or an upgrade that has stopped halfway, before HCP reverts it.
func (v View) awaitsRetry(state *State, last *hcp.LastJob) bool {
	const moment = 30 * time.Second
	m := state.member(state.Turn)
	hasStopped := last != nil && last.State != hcp.JobSucceeded && last.Kind.Word() != verbReplace
	return m != nil && m.IsChanging && hasStopped && v.now.Sub(last.FinishedAt) < moment
}

// isLeftHalfway reports whether a job has stopped in a member's replacement, or has left it in a shape that does not serve.
func (v View) isLeftHalfway(m Member, state *State) bool {
	declared := state.member(m.Name)
	switch {
	case m.power() == hcp.PowerUnknown:
		return false
	case m.IsHealthy():
		return declared.IsChanging && v.allBut(m.Name, Member.IsHealthy)
	}
	return declared.IsChanging || state.Turn == m.Name && declared.Shape != state.Proven && m.Applied == 0
}

// alternate keeps a replacement that fails from holding up the upkeep, and the two from alternating without a pause.
func (v View) alternate(repair, upkeep *kind.Repair, last *hcp.LastJob) *kind.Repair {
	switch {
	case upkeep == nil || last == nil || last.State == hcp.JobSucceeded:
		return repair
	case last.Kind.Word() == verbReplace:
		return upkeep
	case last.Kind.Word() == upkeep.Verb && v.now.Sub(last.FinishedAt) < time.Minute:
		return nil
	}
	return repair
}

func (v View) isLongSilent(m Member) bool {
	return m.Health == Silent && v.now.Sub(cmp.Or(m.ReportedAt, m.vm.VM.VM.CreatedAt)) >= replaceAfter
}

func (v View) isDown(m Member) bool {
	if !v.isLongSilent(m) {
		return false
	}
	return m.power() == hcp.PowerStopped || m.power() == hcp.PowerRunning && (v.isDisowned(m) || m.ReportedAt.IsZero())
}

func (v View) upkeep(spec Spec, state *State) *kind.Repair {
	for _, m := range v.Members {
		if has := state.member(m.Name).StorageGiB; m.isFilling(has) && has < spec.MaxStorageGiB {
			return &kind.Repair{Verb: verbGrow, Reason: "storage_low"}
		}
	}
	if !v.IsAhead() && slices.ContainsFunc(v.Seats, func(s seat) bool { return s.needsCertificate(v.now) }) {
		return &kind.Repair{Verb: verbRenew, Reason: "certificate_due"}
	}
	return nil
}
