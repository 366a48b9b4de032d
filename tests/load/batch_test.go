package load

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	batchClients = 16
	// deferredWork must exceed the time for which the event export, the meter and the audit sealer gather their work.
	deferredWork = 1500 * time.Millisecond
)

// metric names a cost of a control plane. Times are in milliseconds.
type metric string

const (
	totalCPU    metric = "CPU, ms"
	nodeCPU     metric = "hcpd CPU, ms"
	databaseCPU metric = "database CPU, ms"
	elapsed     metric = "time, ms"
	statements  metric = "statements"
	roundTrips  metric = "round trips"
	flushes     metric = "flushes"
	objects     metric = "objects"
	stored      metric = "stored, KiB"
	memory      metric = "memory, MiB"
	private     metric = "private, MiB"
)

// sample holds the costs per operation of one batch.
type sample map[metric]float64

// batch runs n operations, and counts their costs until linger after the last one.
func (p *plane) batch(t testing.TB, clients, n int, linger time.Duration, do operation) sample {
	t.Helper()
	s := sample{}
	scrape := func(weight float64) {
		for _, w := range p.nodes {
			u := w.usage(t)
			s[flushes] += weight * u.flushes
			s[objects] += weight * u.objects
		}
	}
	read := func(weight float64) {
		for _, w := range p.nodes {
			s[nodeCPU] += weight * milliseconds(w.cpu(t))
		}
		if p.db != nil {
			s[databaseCPU] += weight * milliseconds(familyCPU(t, p.db.pid))
			s[statements] += weight * float64(p.db.traffic.statements.Load())
			s[roundTrips] += weight * float64(p.db.traffic.roundTrips.Load())
		}
	}
	// The scrapes come first and last, so that their own CPU time and statements are not counted.
	each := 1 / float64(n)
	scrape(-each)
	read(-each)
	s[elapsed] = 1000 / drive(t, p.nodes, clients, n, do).rate
	harness.Pause(linger)
	read(each)
	scrape(each)
	s[totalCPU] = s[nodeCPU] + s[databaseCPU]
	return s
}

// create adds n running VMs, spread over the zones.
func (p *plane) create(t testing.TB, n int) sample {
	t.Helper()
	first := len(p.vms)
	p.vms = append(p.vms, make([]string, n)...)
	return p.batch(t, p.clients, n, deferredWork, func(c *caller, i int) (accept, done time.Duration, err error) {
		name := fmt.Sprint("batch-", first+i)
		p.vms[first+i], accept, done, err = c.verb(http.MethodPost, "/vms", name, newVMIn(p.zones[i%len(p.zones)], name))
		return accept, done, err
	})
}

// change sends the same request about each of the VMs and waits for the jobs.
func (p *plane) change(t testing.TB, method, suffix string, vms []string) sample {
	t.Helper()
	return p.batch(t, p.clients, len(vms), deferredWork, func(c *caller, i int) (accept, done time.Duration, err error) {
		_, accept, done, err = c.verb(method, "/vms/"+vms[i]+suffix, "", "")
		return accept, done, err
	})
}

// paired holds the samples of the two sides of a comparison, by round.
type paired [2][]sample

// inTurns alternates which side begins a round, so that changes in the machine's speed affect both alike.
func inTurns[T any](sides [2]T, rounds int, run func(side T, round int) sample) (p paired) {
	for round := range rounds {
		for turn := range sides {
			at := (round + turn) % 2
			p[at] = append(p[at], run(sides[at], round))
		}
	}
	return p
}

func (p paired) values(side int, m metric) (all []float64) {
	for _, s := range p[side] {
		all = append(all, s[m])
	}
	return all
}

func (p paired) median(side int, m metric) float64 { return quantile(p.values(side, m), .5) }

func (b *bench) sayHeading(title, first, second string) {
	b.say("%-32s %8s %8s  ratio", title, first, second)
}

// sayRatios prints a line for each metric.
func (b *bench) sayRatios(what string, p paired, metrics ...metric) {
	for _, m := range metrics {
		s, rounds := compare(p.values(0, m), p.values(1, m))
		if rounds == 0 {
			b.Fatalf("%s: nothing was counted for %q", what, m)
		}
		b.say("  %-13s %-16s %8s %8s  %.2f (%.2f to %.2f) %s", what, m, figure(p.median(0, m)), figure(p.median(1, m)),
			s.median, s.low, s.high, s.verdict())
		what = ""
	}
}
