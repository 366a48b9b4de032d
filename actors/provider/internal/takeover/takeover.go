// Package takeover decides when the owner of a cluster hands it to another node because it cannot
// reach the hypervisor, and when the cluster returns to its default owner. It does no I/O and
// reads no clock: all times are readings of the owner's monotonic clock.
//
// Start reading at State.Next.
package takeover

import (
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Member is one incarnation of a node.
type Member = persistence.Holder

// Cause says why the override changes. It is the reason of the event.
type Cause string

// The causes of a Move.
const (
	Takeover Cause = "takeover"
	Failback Cause = "failback"
	Lapsed   Cause = "override_lapsed"
)

// A rejection can be specific to one node, for example if it does not trust the certificate. But
// it can also be a wrong password, and repeating that could lock the account.
const (
	// rejectionPause is how long a peer is not asked again after the hypervisor has rejected it.
	rejectionPause = time.Hour
	// maxRejections is the number of paused peers at which no peer is asked.
	maxRejections = 2
)

// View is what the owner knows at one moment.
type View struct {
	Now      time.Duration
	Self     string
	Ranking  []Member           // The default owner comes first.
	Override *hcp.OwnerOverride // as stored
	// IsAllowed reports whether an override may be written.
	IsAllowed bool
	// HasOldMember reports whether a member runs a release that ignores overrides.
	HasOldMember bool
	// Steps and Calls count the job steps and the other provider calls that are in progress.
	Steps, Calls int
}

func (v View) overrideApplies() bool {
	return v.Override != nil && slices.Contains(v.Ranking, Member{Node: v.Override.Node, Incarnation: v.Override.Incarnation})
}

// Owner returns the node that owns the cluster, or "" if there are no members.
func (v View) Owner() string {
	switch {
	case v.overrideApplies():
		return v.Override.Node
	case len(v.Ranking) == 0:
		return ""
	}
	return v.Ranking[0].Node
}

// Move is a change of the stored override.
type Move struct {
	Cause Cause
	From  string
	To    Member
}

// Action is what the owner must do next. At most one field is set.
type Action struct {
	// Survey must be run, and its result passed to State.Surveyed.
	Survey *Survey
	// Move must be committed, and State.Committed called afterwards.
	Move *Move
}

// State is the memory of one activation of the owner.
type State struct {
	delay, holdDown time.Duration

	isReachable, isFailing bool
	failingSince           time.Duration
	unreached              []string // hosts that the owner's last successful probe missed
	// isRejected means that the hypervisor refused the owner's own login.
	isRejected  bool
	pausedUntil map[Member]time.Duration // peers that the hypervisor has rejected

	heldUntil  time.Duration // end of the hold-down
	nextSurvey time.Duration
	survey     *Survey // whose result is awaited

	// recovered is the default owner if it has passed every probe since recoveredSince.
	recovered      Member
	recoveredSince time.Duration

	move         *Move // waits for the calls in progress to end
	isCommitting bool
	hasMoved     bool
}

// New returns the state of an owner that has not probed its cluster yet.
func New(delay, holdDown time.Duration) State {
	return State{delay: delay, holdDown: holdDown, pausedUntil: map[Member]time.Duration{}}
}

// Claimed starts the hold-down if the owner has its cluster through an override.
func (s *State) Claimed(v View) {
	if v.overrideApplies() {
		s.heldUntil = v.Now + s.holdDown
	}
}

// IsLeaving reports whether the owner must start no provider calls, because the cluster is moving.
func (s *State) IsLeaving() bool { return s.move != nil || s.isCommitting || s.hasMoved }

// Probed records the result of one of the owner's regular probes.
func (s *State) Probed(now time.Duration, unreached []string, err error) {
	isFailing := IsNetworkFault(err)
	if isFailing != s.isFailing || err != nil && !isFailing {
		s.forget()
		s.failingSince = now
	}
	if err == nil && !s.isReachable {
		s.isRejected = false
	}
	s.isRejected = s.isRejected || isRejection(err)
	s.isReachable, s.isFailing, s.unreached = err == nil, isFailing, unreached
}

// Reconfigured discards all that was observed with the previous endpoint and credentials.
func (s *State) Reconfigured() {
	s.forget()
	s.isReachable, s.isFailing, s.isRejected = false, false, false
	clear(s.pausedUntil)
}

func (s *State) forget() { s.survey, s.move, s.recovered, s.nextSurvey = nil, nil, Member{}, 0 }

// Next returns what to do now. The owner calls it periodically.
func (s *State) Next(v View) Action {
	if s.isCommitting {
		return Action{}
	}
	if s.hasMoved = v.Owner() != v.Self; s.hasMoved {
		s.forget()
		return Action{}
	}
	if m := s.move; m != nil && (!v.IsAllowed || !slices.Contains(v.Ranking, m.To) || m.Cause == Failback && m.To != v.Ranking[0]) {
		s.move = nil
	}
	switch {
	case v.Override != nil && (!v.overrideApplies() || v.HasOldMember):
		return s.commit(&Move{Cause: Lapsed, From: v.Override.Node, To: v.Ranking[0]})
	case s.move != nil && v.Steps+v.Calls == 0:
		return s.commit(s.move)
	case s.move != nil || s.survey != nil || s.isRejected || !v.IsAllowed || v.Now < s.nextSurvey:
		return Action{}
	case s.isFailing && v.Now >= max(s.failingSince+s.delay, s.heldUntil):
		self := slices.IndexFunc(v.Ranking, func(m Member) bool { return m.Node == v.Self })
		s.startSurvey(v.Now, Survey{Cause: Takeover, owner: v.Ranking[self], nodes: slices.Concat(v.Ranking[:self], v.Ranking[self+1:])})
	case s.isReachable && v.overrideApplies():
		s.startSurvey(v.Now, Survey{Cause: Failback, nodes: []Member{v.Ranking[0]}})
	}
	return Action{Survey: s.survey}
}

// startSurvey leaves out the paused peers, and starts nothing if no peer may be asked.
func (s *State) startSurvey(now time.Duration, survey Survey) {
	maps.DeleteFunc(s.pausedUntil, func(_ Member, until time.Duration) bool { return now >= until })
	survey.nodes = slices.DeleteFunc(survey.nodes, func(m Member) bool { return s.pausedUntil[m] > 0 })
	if len(survey.nodes) > 0 && len(s.pausedUntil) < maxRejections {
		s.survey = &survey
	}
}

func (s *State) commit(m *Move) Action {
	s.forget()
	s.isCommitting = true
	return Action{Move: m}
}

// Committed ends a Move, whether or not it was stored. v has the record as it is now.
func (s *State) Committed(v View) {
	s.isCommitting, s.hasMoved = false, v.Owner() != v.Self
	s.nextSurvey, s.heldUntil = v.Now+s.delay, 0
}

// Surveyed records the result of a survey, and returns the move that it has started, if any.
func (s *State) Surveyed(v View, r Result) *Move {
	if r.survey != s.survey {
		return nil
	}
	s.survey, s.nextSurvey, s.isRejected = nil, v.Now+s.delay, r.isOwnerRejected
	if r.Rejected != (Member{}) {
		s.pausedUntil[r.Rejected] = v.Now + rejectionPause
	}
	switch {
	case r.Reached == Member{}:
		s.recovered = Member{}
	case r.survey.Cause == Takeover || s.mayReturn(v, r):
		s.move = &Move{Cause: r.survey.Cause, From: v.Self, To: r.Reached}
	}
	return s.move
}

// mayReturn reports whether the default owner has reached every host that the owner reaches for a
// whole hold-down time. A failback is not urgent, so it does not interrupt an image upload.
func (s *State) mayReturn(v View, r Result) bool {
	if slices.ContainsFunc(r.unreached, func(host string) bool { return !slices.Contains(s.unreached, host) }) {
		s.recovered = Member{}
		return false
	}
	if s.recovered != r.Reached {
		s.recovered, s.recoveredSince = r.Reached, v.Now
	}
	return v.Now-s.recoveredSince >= s.holdDown && v.Calls == 0
}
