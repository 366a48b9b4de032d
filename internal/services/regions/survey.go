package regions

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// recordSurvey is what the leader last learned of all regions, for the other nodes.
const recordSurvey persistence.RecordKind = "region_survey"

const (
	surveyID    = "survey"
	surveyEvery = 2 * time.Second
	// saveEvery is how often a survey is stored although nothing has changed.
	saveEvery = 10 * time.Second
)

// hello is what a region says about itself.
type hello struct {
	Term     region.Term     `json:"term"`
	Home     region.Region   `json:"home"`
	Position region.Position `json:"position"`
	// Problem is why it cannot replicate.
	Problem string `json:"problem,omitempty"`
}

// greeting is a region's hello, or why there was none.
type greeting struct {
	hello
	Name string
	err  error
}

func (g greeting) disowns() bool {
	return g.err != nil && hcp.AsError(g.err).Reason == reasonUnknownRegion
}

type survey struct {
	At      time.Time           `json:"at"`
	Regions map[string]sighting `json:"regions"`
}

type sighting struct {
	IsReachable bool   `json:"reachable"`
	Problem     string `json:"problem,omitempty"`
	// Disowns is true if the region has answered that it does not know this one.
	Disowns bool `json:"disowns,omitempty"`
	// BehindSince is when the region was last known to have all changes. It is zero while it has them.
	BehindSince time.Time `json:"behind_since,omitzero"`
}

func readSurvey(ctx context.Context, store persistence.Catalogue) (v survey, version int64, _ error) {
	r, err := store.GetRecord(ctx, recordSurvey, surveyID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return v, 0, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &v)
	}
	return v, r.Version, err
}

// serveHello gets the sender's own entry. A region that cannot reach the home takes its address from that, because the
// journal with the change is at that address.
func (s *Service) serveHello(ctx context.Context, e envelope, sender region.Region) (hello, error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil {
		return hello{}, err
	}
	last, _, err := readSurvey(ctx, s.Store)
	home := state.Home()
	hasMoved := e.From == home.Name && sender.PeerURL != home.PeerURL && checkAddresses(sender) == nil
	if err == nil && hasMoved && state.IsFollower() && !last.Regions[home.Name].IsReachable {
		home.PeerURL = sender.PeerURL
		state.Regions = state.With(home)
		err = s.commit(ctx, state.Save())
	}
	problem := last.Regions[state.Self].Problem
	if !last.At.IsZero() && s.Clock.Now().Sub(last.At).Abs() > surveyLasts { // Answering takes only reads.
		problem = "it has stopped recording its health checks, so its database may not accept writes"
	}
	return hello{Term: state.Term, Home: state.Home(), Position: state.Position, Problem: problem}, err
}

// greetAll asks all regions at once, this one included.
func (s *Service) greetAll(ctx context.Context, state region.State) []greeting {
	all := make([]greeting, len(state.Regions))
	self, _ := state.Named(state.Self)
	var calls sync.WaitGroup
	for i, r := range state.Regions {
		all[i].Name = r.Name
		calls.Go(func() { all[i].hello, all[i].err = ask[hello](ctx, s, state, r, verbHello, self) })
	}
	calls.Wait()
	return all
}

// Survey returns the step of the worker that asks all regions how they are. That is also how a region learns of a promotion.
func (s *Service) Survey() worker.Step {
	var previous round
	return func(ctx context.Context) (more bool, _ error) {
		state, err := region.Read(ctx, s.Store)
		if err != nil || !state.IsJoined() || state.IsJoining {
			return false, err
		}
		greetings := s.greetAll(ctx, state)
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		err = s.update(ctx, func(now region.State) error {
			state = now
			return s.heed(ctx, now, greetings)
		})
		if err == nil {
			previous, err = s.saveSurvey(ctx, state, greetings, previous)
		}
		if err != nil && !region.IsOutdated(err) {
			return false, err
		}
		return s.pause(ctx, surveyEvery), nil
	}
}

// heed enters the latest term that any region knows, and stops a home region that has lost changes.
func (s *Service) heed(ctx context.Context, state region.State, greetings []greeting) error {
	var errs []error
	for _, g := range greetings {
		if _, isTrusted := state.Named(g.Name); g.err != nil || !isTrusted {
			continue
		}
		if g.Term.IsAfter(state.Term) {
			s.Log.Warn("another home region was promoted", "home", g.Term.Home, "epoch", g.Term.Epoch)
			if r, err := s.relate(ctx, state, g.Position); err != nil {
				return err
			} else if g.Term.Home == state.Self && r == hasMore { // This home was restored from before its promotion.
				state.Term, state.Ahead = g.Term, g.Name
				return s.commit(ctx, state.Save())
			}
			_, records := enter(state, g.Term, g.Home)
			return s.commit(ctx, records...)
		}
		if !state.IsHome() || state.Ahead != "" || g.Position.Term != state.Term {
			continue
		}
		r, err := s.relate(ctx, state, g.Position)
		if err == nil && r == hasMore {
			s.Log.Error("this home region has lost changes of identities, and refuses further ones", "ahead", g.Name)
			state.Ahead = g.Name
			return s.commit(ctx, state.Save())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// round is when a survey was made, and where the home region was then.
type round struct {
	at   time.Time
	home region.Position
}

func (s *Service) saveSurvey(ctx context.Context, state region.State, greetings []greeting, previous round) (round, error) {
	stored, version, err := readSurvey(ctx, s.Store)
	if err != nil {
		return previous, err
	}
	var ownProblem string
	if failure := s.failure.Load(); failure != nil {
		ownProblem = *failure
	}
	if state.Ahead != "" {
		ownProblem = describe(state.CheckWritable())
	}
	next, current := summarize(state, greetings, stored, previous, s.Clock.Now())
	self := next.Regions[state.Self]
	self.Problem = ownProblem
	next.Regions[state.Self] = self
	if next.At.Sub(stored.At).Abs() < saveEvery && maps.EqualFunc(next.Regions, stored.Regions, isSame) {
		return current, nil
	}
	return current, s.commit(ctx, region.Put(recordSurvey, surveyID, version, next))
}

func isSame(a, b sighting) bool {
	return a.IsReachable == b.IsReachable && a.Problem == b.Problem && a.BehindSince.Equal(b.BehindSince)
}

// summarize counts a region as current if it has what the home region had in the previous round, so that a stream of
// changes is no lag. Without an answer from the home, nobody is known to be current.
func summarize(state region.State, greetings []greeting, stored survey, previous round, now time.Time) (survey, round) {
	current := round{at: now}
	for _, g := range greetings {
		if g.Name == state.Term.Home && g.err == nil {
			current.home = g.Position
		}
	}
	if previous.home.Term != current.home.Term {
		previous.home = current.home
	}
	lastKnown := stored.At
	if previous.at.After(lastKnown) {
		lastKnown = previous.at
	}
	if lastKnown.IsZero() {
		lastKnown = now
	}
	next := survey{At: now, Regions: map[string]sighting{}}
	for _, g := range greetings {
		seen := sighting{IsReachable: g.err == nil, Problem: g.Problem}
		if g.err != nil {
			seen.Problem, seen.Disowns = describe(g.err), g.disowns()
		}
		isCurrent := current.home.Seq > 0 && g.Position.Term == current.home.Term && g.Position.Seq >= previous.home.Seq
		if !isCurrent && g.Name != state.Term.Home {
			seen.BehindSince = stored.Regions[g.Name].BehindSince
			if seen.BehindSince.IsZero() {
				seen.BehindSince = lastKnown
			}
		}
		next.Regions[g.Name] = seen
	}
	return next, current
}
