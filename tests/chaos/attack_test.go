package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// Three nodes, two PostgreSQL servers and four hypervisors, each on a host of its own:
// whatever part of it dies, freezes, or stops hearing another part, the books are right
// after every fault, and service goes on as docs/reliability.md says.
// HCP_CLUSTER_ROUNDS says how often each fault is made.
func TestClusterUnderAttack(t *testing.T) {
	attackAll(t, harness.NATSByRoutes, commonFaults())
}

// The same with a NATS server of its own beside the nodes.
func TestClusterUnderAttackWithItsOwnNATS(t *testing.T) {
	attackAll(t, harness.NATSOfItsOwn, natsFaults())
}

// attack is a control plane under load and under attack.
type attack struct {
	*traffic
	random  *rand.Rand
	uploads *uploads
	viewers *viewers
}

func attackAll(t *testing.T, nats harness.NATS, faults []fault) {
	if testing.Short() {
		t.Skip("minutes of faults")
	}
	rounds, isLong := clusterRounds(t)
	only := os.Getenv("HCP_CLUSTER_FAULTS")
	faults = slices.DeleteFunc(faults, func(f fault) bool { return f.onlyLong && !isLong || only != "" && !matches(only, f.name) })
	from := seed(t)
	a := &attack{random: rand.New(rand.NewPCG(from, 5))}
	alone := map[string]string{"HCP_ALLOW_ASYNCHRONOUS_STANDBY": "true"} // A promoted server has no standby until the fault ends.
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: nats, Sims: 4, Apart: true, Clocks: true, Proxmox: true, Env: alone})
	p.Spread()
	a.traffic = startTraffic(t, p, 12, from)
	a.uploads, a.viewers = a.startUploads(from), a.startViewers(len(p.Sims)-1) // the last is Proxmox VE, which has no serial lines
	scores := make([]*toll, len(faults))
	var order []int
	for i, f := range faults {
		scores[i] = &toll{fault: f}
		for range rounds {
			order = append(order, i)
		}
	}
	a.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	for _, i := range order {
		if a.round(scores[i], isLong); t.Failed() {
			break // what is wrong is wrong by now, and the last fault did it
		}
	}
	wrong := a.finish()
	a.uploads.judge(t)
	a.viewers.judge(t)
	for what, count := range a.failed { // no fault here is one of a hypervisor
		t.Errorf("%d times: %s", count, what)
	}
	printTolls(nats, scores, wrong, from)
	if isLong && !t.Failed() {
		for _, s := range scores {
			if s.fault.within > 0 && history.Quantile(s.victims, .5) > s.fault.within {
				t.Errorf("%s: half of the fail-overs took longer than %v", s.fault.name, s.fault.within)
			}
		}
	}
}

// clusterRounds says how often each fault is made; isLong when somebody has said so.
func clusterRounds(t *testing.T) (rounds int, isLong bool) {
	t.Helper()
	v := os.Getenv("HCP_CLUSTER_ROUNDS")
	if v == "" {
		return 1, false
	}
	rounds, err := strconv.Atoi(v)
	if err != nil || rounds < 1 {
		t.Fatalf("HCP_CLUSTER_ROUNDS=%q: want a whole number above zero", v)
	}
	return rounds, true
}

// toll is what one kind of fault cost.
type toll struct {
	fault      fault
	victims    []time.Duration // outage of the clusters that the victim owned, or of all without a victim
	bystanders []time.Duration
}

// round makes one fault, waits until all is as before, and reads the books.
func (a *attack) round(s *toll, isLong bool) {
	t := a.t
	t.Helper()
	a.spread(nil)
	a.awaitUpdates(60 * time.Second)
	owned := a.plane.Owned()
	victim := a.plane.Nodes[a.random.IntN(len(a.plane.Nodes))]
	struck := func(cluster string) bool { return !s.fault.ofNode || slices.Contains(owned[victim.Name], cluster) }
	harness.Pause(time.Duration(a.random.Int64N(int64(time.Second))))
	from := a.now()
	heal, err := s.fault.strike(a, victim)
	if err != nil {
		t.Fatalf("%s: %v", s.fault.name, err)
	}
	lasts := s.fault.lasts
	if isLong {
		lasts = max(lasts, s.fault.lastsLong)
	}
	harness.Pause(lasts)
	if s.fault.isServed {
		a.awaitUpdates(60 * time.Second)
	}
	if err := heal(); err != nil {
		t.Fatalf("%s, its end: %v", s.fault.name, err)
	}
	a.awaitOwners(owned)
	a.awaitUpdates(60 * time.Second)
	a.viewers.await(60 * time.Second)
	until := a.now()
	outage := history.Outage(a.updates(struck), from, until)
	others := history.Outage(a.updates(func(c string) bool { return !struck(c) }), from, until)
	s.victims, s.bystanders = append(s.victims, outage), append(s.bystanders, others)
	t.Logf("%s at %v, %s, owner of %v: out for %v, others for %v", s.fault.name, from.Round(time.Millisecond), victim.Name, owned[victim.Name],
		outage.Round(time.Millisecond), others.Round(time.Millisecond))
	a.gate.Lock() // every call has ended now
	defer a.gate.Unlock()
	a.examine(nil)
}

func printTolls(nats harness.NATS, tolls []*toll, wrong map[string]int, from uint64) {
	title := "NATS by routes"
	if nats == harness.NATSOfItsOwn {
		title = "a NATS server of its own"
	}
	fmt.Printf("\nthree nodes, %s, seed %d\n%-34s %6s  %s\n%-34s %6s  %6s %6s  %6s %6s\n", title, from, "", "", "out, s         bystanders, s", "fault", "rounds", "p50", "max", "p50", "max")
	for _, s := range tolls {
		q := func(d []time.Duration, q float64) float64 { return history.Quantile(d, q).Seconds() }
		fmt.Printf("%-34s %6d  %6.2f %6.2f  %6.2f %6.2f\n", s.fault.name, len(s.victims), q(s.victims, .5), q(s.victims, 1), q(s.bystanders, .5), q(s.bystanders, 1))
	}
	fmt.Printf("violations: %v\n\n", wrong)
}
