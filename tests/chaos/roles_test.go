package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// role is what a victim is to the control plane.
type role string

const (
	plain   role = "plain"   // owns neither the busy cluster, nor do clients talk to it, nor does it carry NATS
	owner   role = "owner"   // of the busy cluster
	gateway role = "gateway" // the one that all clients talk to
	carrier role = "carrier" // of the one NATS server
)

// way is how a victim is struck.
type way string

const (
	kill   way = "kill -9" // and started again once the others have taken over
	freeze way = "freeze"  // SIGSTOP, and SIGCONT after freezeFor
)

// freezeFor is how long a node is frozen: more than three leases.
const freezeFor = 10 * time.Second

// strikes says how often each role is hit: a few times, or as often as asked.
func strikes(t *testing.T) (kills, freezes int) {
	t.Helper()
	v := os.Getenv("HCP_CHAOS_ROUNDS")
	if v == "" {
		return 2, 1
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < 1 {
		t.Fatalf("HCP_CHAOS_ROUNDS=%q: want a whole number above zero", v)
	}
	return n, n
}

// victim finds a node that plays the role now.
func (tr *traffic) victim(r role, random *rand.Rand) *harness.Node {
	tr.t.Helper()
	owned := tr.plane.Owned()
	candidates := slices.Clone(tr.plane.Nodes)
	carries := func(n *harness.Node) bool { return tr.plane.CarriesNATS(n) }
	ofBusy := func(n *harness.Node) bool { return slices.Contains(owned[n.Name], tr.busy().Cluster) }
	candidates = slices.DeleteFunc(candidates, func(n *harness.Node) bool {
		switch r {
		case owner:
			return !ofBusy(n)
		case carrier:
			return !carries(n)
		}
		return ofBusy(n) || carries(n)
	})
	if len(candidates) == 0 {
		tr.t.Fatalf("nobody is the %s among %v", r, owned)
	}
	return candidates[random.IntN(len(candidates))]
}

// score is what the strikes on one role, in one way, came to.
type score struct {
	role          role
	way           way
	rounds        int
	victims       []time.Duration // outage of clusters that the victim owned
	bystanders    []time.Duration // of all others
	returns       []time.Duration // of clusters that went back to the victim
	writes, calls int             // of an owner that was one no more, refused
}

func (s *score) row() string {
	q := func(d []time.Duration) string {
		if len(d) == 0 {
			return "     -      -"
		}
		return fmt.Sprintf("%6.2f %6.2f", history.Quantile(d, .5).Seconds(), history.Quantile(d, 1).Seconds())
	}
	return fmt.Sprintf("%-8s %-7s %6d  %s  %s  %s  %6d %6d", s.role, s.way, s.rounds, q(s.victims), q(s.bystanders), q(s.returns), s.writes, s.calls)
}

const tableHead = `                        fail-over, s   bystanders, s  return, s      stale, refused
role     way     rounds     p50    max     p50    max     p50    max  writes  calls`

// strike hits one node in one way and waits until all is as before.
func (tr *traffic) strike(s *score, random *rand.Rand) {
	t := tr.t
	t.Helper()
	n := tr.victim(s.role, random)
	if s.role == gateway {
		tr.gather(n)
	} else {
		tr.spread(n)
	}
	tr.awaitUpdates(60 * time.Second)
	owned := tr.plane.Owned()
	isVictims := func(cluster string) bool { return slices.Contains(owned[n.Name], cluster) }
	harness.Pause(time.Duration(random.Int64N(int64(time.Second))))
	writes, calls := tr.refused(n)
	from := tr.now()
	heal := n.Thaw
	switch s.way {
	case kill:
		n.Kill()
		heal = func() error { return n.Start() }
	case freeze:
		if err := n.Freeze(); err != nil {
			t.Fatal(err)
		}
		harness.Pause(freezeFor)
	}
	tr.awaitUpdates(60 * time.Second) // the others have taken over
	healed := tr.now()
	if err := heal(); err != nil {
		t.Fatal(err)
	}
	tr.awaitOwners(owned)
	tr.awaitUpdates(60 * time.Second)
	until := tr.now()
	ofVictim, ofOthers := tr.updates(isVictims), tr.updates(func(c string) bool { return !isVictims(c) })
	failover, back := history.Outage(ofVictim, from, healed), history.Outage(ofVictim, healed, until)
	bystanders := history.Outage(ofOthers, from, until)
	if len(ofVictim) > 0 {
		s.victims, s.returns = append(s.victims, failover), append(s.returns, back)
	}
	s.bystanders = append(s.bystanders, bystanders)
	if s.way == freeze {
		w, c := tr.refused(n)
		s.writes, s.calls = s.writes+w-writes, s.calls+c-calls
	}
	t.Logf("%s of %s, the %s, owner of %v: fail-over %v, bystanders %v, return %v", s.way, n.Name, s.role, owned[n.Name],
		failover.Round(time.Millisecond), bystanders.Round(time.Millisecond), back.Round(time.Millisecond))
}

// refused counts what a node tried as an owner that it was no more, and was refused.
func (tr *traffic) refused(n *harness.Node) (writes, calls int) {
	return n.Said("it was fenced by a newer owner"), n.Said(`"reason":"fenced"`)
}

// awaitOwners waits until every node owns what it owned before, and has claimed it.
func (tr *traffic) awaitOwners(want map[string][]string) {
	tr.t.Helper()
	harness.Eventually(tr.t, 60*time.Second, "every cluster is back with its owner", func() string {
		members, err := tr.plane.Members()
		if err != nil {
			return err.Error()
		}
		owners := map[string]string{}
		for _, m := range members {
			if slices.Sort(m.Clusters); !slices.Equal(m.Clusters, slices.Sorted(slices.Values(want[m.Name]))) {
				return fmt.Sprintf("%s owns %v, before it was %v", m.Name, m.Clusters, want[m.Name])
			}
			for _, c := range m.Clusters {
				owners[c] = m.Name
			}
		}
		holders, err := tr.plane.Holders()
		if err != nil {
			return err.Error()
		}
		for cluster, node := range owners {
			if holders[cluster] != node {
				return fmt.Sprintf("%s is still held by %s, its owner is %s", cluster, holders[cluster], node)
			}
		}
		return ""
	})
}

// table prints the scores; wrong is what the whole history violated.
func table(title string, scores []*score, wrong map[string]int) {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s\n%s\n", title, tableHead)
	for _, s := range scores {
		b.WriteString(s.row() + "\n")
	}
	lost := wrong[history.RuleStored] + wrong[history.RuleWrongEnd] + wrong[history.RuleMissing] + wrong[history.RuleGap]
	doubles := wrong[history.RuleOnce] + wrong[history.RuleMachine] + wrong[history.RuleClones] + wrong[history.RuleFork]
	other := 0
	for _, n := range wrong {
		other += n
	}
	fmt.Fprintf(&b, "lost %d, doubles %d, other violations %d\n\n", lost, doubles, other-lost-doubles)
	fmt.Print(b.String())
}
