package revocation

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// promoted is a store after a failover.
type promoted struct{ persistence.Store }

func (promoted) Generation(context.Context) (string, error) { return "another timeline", nil }

// A failover of PostgreSQL in observe mode turned a covered restore into one that withheld everything.
func TestAFailoverInObserveModeKeepsTheCoverage(t *testing.T) {
	for name, c := range map[string]struct {
		isJournalLost, isRestarted bool
		outcome                    string
	}{
		"covered":     {outcome: covered},
		"not covered": {isJournalLost: true, outcome: "no revocation journal"},
		// Nothing tells that from a point-in-time recovery together with a snapshot of the node.
		"no node was running": {isRestarted: true, outcome: "rolled back together"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.setGroup("a", "b")
			restore := w.backUp()
			w.setGroup("b")
			if c.isJournalLost {
				w.must(os.RemoveAll(w.Dir))
			}
			restore("marked")
			w.Store = promoted{w.Store}
			if c.isRestarted {
				w.restart()
			}
			w.must(w.Sync(t.Context()))
			w.expectCoverage(c.outcome)
		})
	}
}

// A copy of the journal that lacked its end looked whole.
func TestAStaleCopyIsReplayedButCoversNothing(t *testing.T) {
	for outcome, hasOwnJournal := range map[string]bool{"gap": false, covered: true} {
		t.Run(outcome, func(t *testing.T) {
			w := newWorld(t)
			w.setGroup("a", "b", "c")
			restore := w.backUp()
			w.setGroup("b", "c")
			path := w.paths()[0]
			copied, err := os.ReadFile(path)
			w.must(err)
			w.setGroup("c")
			want := []string{"c"}
			if !hasOwnJournal {
				w.must(os.WriteFile(path, copied, 0o600))
				want = []string{"b", "c"}
			}
			for _, name := range GapMarkers(map[string][]byte{filepath.Base(path): copied}) {
				w.must(os.WriteFile(filepath.Join(w.Dir, name), nil, 0o600))
			}
			restore("backup")
			w.expectCoverage(outcome)
			w.expectGroup(want...)
		})
	}
}

// A restore undid the policies that had been created or tightened after the backup.
func TestARestoreAllowsNothingThatAPolicyForbade(t *testing.T) {
	w := newWorld(t)
	put := func(id, name, deny string, mode hcp.PolicyMode) {
		w.must(w.put(w.Journal, persistence.RecordPolicy, id, hcp.Policy{ID: hcp.PolicyID(id), Name: name, Deny: deny, Mode: mode}))
	}
	put("1", "tightened", "old", hcp.PolicyEnforce)
	put("2", "enforced", "old", hcp.PolicyOff)
	put("3", "switched off", "old", hcp.PolicyEnforce)
	put("4", "created again", "old", hcp.PolicyEnforce)
	restore := w.backUp()
	put("1", "tightened", "new", hcp.PolicyEnforce)
	put("2", "enforced", "old", hcp.PolicyEnforce)
	put("3", "switched off", "new", hcp.PolicyOff)
	w.must(w.put(w.Journal, persistence.RecordPolicy, "4", nil))
	put("5", "created again", "new", hcp.PolicyEnforce)
	put("6", "created", "new", hcp.PolicyEnforce)
	put("7", "deleted", "new", hcp.PolicyEnforce)
	w.must(w.put(w.Journal, persistence.RecordPolicy, "7", nil))

	restore("backup")
	w.expectCoverage(covered)
	var got []string
	for _, p := range read[hcp.Policy](w, persistence.RecordPolicy) {
		got = append(got, string(p.ID)+" "+p.Deny+" "+string(p.Mode))
	}
	slices.Sort(got)
	if want := []string{"1 new enforce", "2 old enforce", "3 old enforce", "4 new enforce", "6 new enforce"}; !slices.Equal(got, want) {
		t.Errorf("the policies are %q, want %q", got, want)
	}
}

// A restored region trusted the keys of a region that had been removed.
func TestARemovedRegionStaysRemoved(t *testing.T) {
	for _, home := range []string{"eu", "us"} {
		t.Run("the home was "+home, func(t *testing.T) {
			w := newWorld(t)
			cloud := region.State{Self: "eu", Term: region.Term{Epoch: 1, Home: home}, Oldest: 1}
			for _, name := range []string{"ap", "eu", "us"} {
				cloud.Regions = cloud.With(region.Region{Name: name, Key: []byte(name), TokenKey: []byte(name)})
			}
			w.must(w.put(w.Journal, region.RecordState, "region", cloud))
			restore := w.backUp()
			cloud.Regions, cloud.Term.Home = cloud.Without("us"), "eu"
			w.must(w.put(w.Journal, region.RecordState, "region", cloud))

			restore("") // The journal enters observe mode.
			w.expectCoverage(covered)
			got := read[region.State](w, region.RecordState)[0]
			us, isListed := got.Named("us")
			if _, hasOther := got.Named("ap"); !hasOther || isListed != (home == "us") || string(us.Key) == "us" || string(us.TokenKey) == "us" {
				t.Fatalf("the regions are %+v", got.Regions)
			}

			freeze := read[hcp.Freeze](w, persistence.RecordFreeze)[0]
			w.must(w.put(w.Journal, persistence.RecordFreeze, string(freeze.ID), nil))
			w.must(w.Sync(t.Context()))
			entries := read[region.Entry](w, region.RecordEntry)
			if isShared := len(entries) == 1 && len(entries[0].Regions) == 2; isShared != (home == "eu") {
				t.Errorf("the other regions get %+v", entries)
			}
		})
	}
}
