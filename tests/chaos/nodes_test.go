package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

const (
	keepers  = 60
	clusters = 6
)

// Three nodes, each with a NATS server: whichever is killed or frozen, the others
// go on with what it had, and nothing is lost or done twice.
func TestNodesWithNATSByRoutes(t *testing.T) {
	strikeAll(t, harness.NATSByRoutes, plain, owner, gateway)
}

// Three nodes, one of which carries the NATS server that all need.
func TestNodesWithOneNATS(t *testing.T) {
	strikeAll(t, harness.NATSOfFirst, carrier)
}

func strikeAll(t *testing.T, nats harness.NATS, roles ...role) {
	if testing.Short() {
		t.Skip("minutes of kills")
	}
	kills, freezes := strikes(t)
	from := seed(t)
	random := rand.New(rand.NewPCG(from, 3))
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: nats, Sims: clusters})
	p.Spread()
	tr := startTraffic(t, p, keepers, from)
	var scores []*score
	for _, r := range roles {
		for _, s := range []*score{{role: r, way: kill, rounds: kills}, {role: r, way: freeze, rounds: freezes}} {
			scores = append(scores, s)
			for range s.rounds {
				tr.strike(s, random)
			}
		}
	}
	wrong := tr.finish()
	title := "three nodes, NATS by routes"
	if nats == harness.NATSOfFirst {
		title = "three nodes, one NATS server inside the first"
	}
	table(fmt.Sprintf("%s, %d keepers, %d clusters, seed %d", title, keepers, clusters, from), scores, wrong)
	for _, s := range scores {
		longest := history.Quantile(append(slices.Clone(s.victims), s.returns...), 1)
		checkOutage(t, fmt.Sprintf("the longest failover (%s, %s)", s.way, s.role), longest, failoverBound)
	}
}

// failoverBound is far above what is measured on a quiet machine: it catches what
// hangs, not what is slow.
const failoverBound = 20 * time.Second

// checkOutage enforces the limit in make failover, which sets HCP_CHAOS_ROUNDS. Other runs
// require only that service resumes, which awaitUpdates checks.
func checkOutage(t *testing.T, what string, took, limit time.Duration) {
	t.Helper()
	if os.Getenv("HCP_CHAOS_ROUNDS") != "" && took > limit {
		t.Errorf("%s took %v; the limit is %v", what, took, limit)
		return
	}
	testenv.CheckSpeed(t, what, took, limit)
}

// PostgreSQL is restarted under load: nobody is thrown out for it, no cluster
// changes hands, and service is back two seconds after the database.
func TestPostgresRestartsUnderLoad(t *testing.T) {
	if testing.Short() {
		t.Skip("minutes of load")
	}
	from := seed(t)
	random := rand.New(rand.NewPCG(from, 4))
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: harness.NATSByRoutes, Sims: clusters})
	p.Spread()
	tr := startTraffic(t, p, keepers, from)
	for i := range 3 {
		harness.Pause(time.Second + time.Duration(random.Int64N(int64(2*time.Second))))
		lives, err := p.Incarnations()
		if err != nil {
			t.Fatal(err)
		}
		holders, err := p.Holders()
		if err != nil {
			t.Fatal(err)
		}
		began := tr.now()
		if err := p.Postgres.Restart(); err != nil {
			t.Fatal(err)
		}
		took := tr.now() - began
		tr.awaitUpdates(60 * time.Second)
		harness.Pause(4 * time.Second) // an eviction would come within a lease and its observation
		until := tr.now()
		outage := history.Outage(tr.updates(func(string) bool { return true }), began, until)
		fmt.Printf("restart %d of PostgreSQL: %.2f s, outage %.2f s\n", i+1, took.Seconds(), outage.Seconds())
		checkOutage(t, fmt.Sprintf("the outage of restart %d", i+1), outage, took+2*time.Second)
		livesAfter, err := p.Incarnations()
		if err != nil {
			t.Fatal(err)
		}
		if fmt.Sprint(livesAfter) != fmt.Sprint(lives) {
			t.Errorf("restart %d: the members were %v and are %v", i+1, lives, livesAfter)
		}
		holdersAfter, err := p.Holders()
		if err != nil {
			t.Fatal(err)
		}
		if fmt.Sprint(holdersAfter) != fmt.Sprint(holders) {
			t.Errorf("restart %d: the clusters were held by %v and are by %v", i+1, holders, holdersAfter)
		}
	}
	tr.finish()
}

// A node that is asked to stop hands its clusters over: no job fails for it, and
// no caller hears more than that the same call should be made elsewhere.
func TestDrainUnderLoad(t *testing.T) {
	if testing.Short() {
		t.Skip("minutes of load")
	}
	from := seed(t)
	// Callers outwait the drain, so that every request shows what the node did with it.
	const drainWithin = 30 * time.Second
	p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: harness.NATSByRoutes, Sims: clusters, TryFor: 2 * drainWithin})
	p.Spread()
	tr := startTraffic(t, p, keepers, from)
	for _, n := range p.Nodes {
		owned := p.Owned()
		began := tr.now()
		if err := n.Terminate(drainWithin); err != nil {
			t.Fatal(err)
		}
		stopped := tr.now()
		tr.awaitUpdates(60 * time.Second)
		gone := tr.now()
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
		tr.awaitOwners(owned)
		tr.awaitUpdates(60 * time.Second)
		until := tr.now()
		mine := tr.updates(func(c string) bool { return slices.Contains(owned[n.Name], c) })
		fmt.Printf("drain of %s: it ended after %.2f s, its clusters %v were not served for %.2f s, on its return for %.2f s\n", n.Name, (stopped - began).Seconds(),
			owned[n.Name], history.Outage(mine, began, gone).Seconds(), history.Outage(mine, gone, until).Seconds())
		tr.checkDrain(n, began, stopped)
	}
	tr.finish()
	for what, count := range tr.failed {
		t.Errorf("%d times: %s", count, what)
	}
}

// checkDrain: what the node answered on its way out is an answer, or the wish that
// the caller goes elsewhere; a connection it had taken was not cut.
func (tr *traffic) checkDrain(n *harness.Node, began, ended time.Duration) {
	tr.t.Helper()
	answered, sentOn, notTaken := 0, 0, 0
	for _, c := range tr.log.Calls() {
		for _, try := range c.Tries {
			if try.Node != n.Name || try.Ended < began || try.Began > ended {
				continue
			}
			switch {
			case try.Status != 0 && try.Status < 500:
				answered++
			case try.Status == 503 && try.Retryable:
				sentOn++
			case harness.NotTaken(try.Broken):
				notTaken++
			default:
				tr.t.Errorf("%s of %s at %s while it drained, after %v: %d %s/%s %s", c.Kind, c.Name, n.Name, try.Ended-began, try.Status, try.Code, try.Reason, try.Broken)
			}
		}
	}
	fmt.Printf("drain of %s: %d calls answered, %d sent on with 503, %d not taken any more\n", n.Name, answered, sentOn, notTaken)
}
