package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// Whenever hcpd is killed or frozen, and however often: each call that was
// acknowledged has its one effect, each job ends, and when all is at rest nothing is
// left over on the hypervisor or in the store. HCP_CHAOS_KILLS says how often on one
// node, on three, and over libvirt; the table is printed at the end.
func TestChaos(t *testing.T) {
	if testing.Short() {
		t.Skip("a minute of kills")
	}
	kills := [3]int{20, 5, 2}
	if v := os.Getenv("HCP_CHAOS_KILLS"); v != "" {
		if n, err := fmt.Sscanf(v, "%d,%d,%d", &kills[0], &kills[1], &kills[2]); n != 3 {
			t.Fatalf("HCP_CHAOS_KILLS=%q: want three numbers, as in 500,500,20: %v", v, err)
		}
	}
	from := seed(t)
	fmt.Printf("chaos: HCPTEST_SEED=%d\n", from)
	var done []*books
	t.Run("OneNode", func(t *testing.T) {
		p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true})
		s := &striker{t: t, plane: p, random: rand.New(rand.NewPCG(from, 11)), span: 1200 * time.Millisecond, frozen: 1500 * time.Millisecond}
		tr := startCustomers(t, p, shopsOf(p), 12, 300*time.Millisecond, false, from)
		done = append(done, closeBooks("one node", tr, s, kills[0], from))
	})
	t.Run("ThreeNodes", func(t *testing.T) {
		p := harness.StartPlane(t, harness.PlaneOptions{Nodes: 3, NATS: harness.NATSByRoutes, Sims: 6})
		p.Spread()
		s := &striker{t: t, plane: p, random: rand.New(rand.NewPCG(from, 12)), span: 800 * time.Millisecond, frozen: 4 * time.Second, away: 2 * time.Second}
		tr := startCustomers(t, p, shopsOf(p), 16, 300*time.Millisecond, false, from)
		done = append(done, closeBooks("three nodes", tr, s, kills[1], from))
	})
	t.Run("Libvirt", func(t *testing.T) {
		host := harness.LibvirtHost(t)
		content := harness.GuestImage(t)
		p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, Libvirt: host})
		p.ImportImage("guest", hcp.FirmwareBIOS, content)
		p.AwaitRoom("libvirt", "guest")
		images := host.Volumes(t)
		s := &striker{t: t, plane: p, random: rand.New(rand.NewPCG(from, 13)), span: 2500 * time.Millisecond, frozen: 2 * time.Second}
		tr := startCustomers(t, p, []shop{{cluster: "local-libvirt", zone: "libvirt", image: "guest", small: true}}, 3, time.Second, true, from)
		b := closeBooks("libvirt", tr, s, kills[2], from)
		done = append(done, b)
		if domains, err := host.Domains(); err != nil || len(domains) > 0 {
			t.Errorf("domains are left: %v %v", domains, err)
			b.orphans += len(domains)
		}
		if left := host.Volumes(t); !slices.Equal(left, images) {
			t.Errorf("the pool holds %v, want the images %v", left, images)
			b.orphans++
		}
	})
	printBooks(done, from)
}

func shopsOf(p *harness.ControlPlane) (shops []shop) {
	for _, s := range p.Sims {
		shops = append(shops, shop{cluster: s.Cluster, zone: s.Zone, image: "tiny"})
	}
	return shops
}

// books are what one run came to.
type books struct {
	title                                                   string
	kills, freezes                                          int
	calls, tries, acknowledged, refused                     int
	jobs, succeeded, cancelled, failed, needsAttention, cut int
	clones                                                  int64
	duplicates, orphans, lost, leaks, other                 int
	took                                                    time.Duration
	perKill                                                 time.Duration
	starts                                                  []time.Duration
}

// closeBooks strikes, lets the customers go home, and counts.
func closeBooks(title string, tr *traffic, s *striker, kills int, from uint64) *books {
	t := tr.t
	t.Helper()
	s.strike(kills)
	struck := tr.now()
	v := tr.judge()
	b := &books{title: title, kills: len(s.killed), freezes: s.freezes, perKill: struck / time.Duration(max(1, len(s.killed))), starts: s.starts, jobs: len(v.stored.Jobs), took: tr.now()}
	for _, c := range v.calls {
		b.calls++
		b.tries += len(c.Tries)
		if c.Acknowledged() {
			b.acknowledged++
		} else if !c.Unknown() {
			b.refused++
		}
	}
	ends := map[string]int{}
	for _, j := range v.stored.Jobs {
		switch j.State {
		case hcp.JobSucceeded:
			b.succeeded++
		case hcp.JobCancelled:
			b.cancelled++
		case hcp.JobFailed:
			b.failed++
		case hcp.JobNeedsAttention:
			b.needsAttention++
		}
		if j.Error != nil && j.State != hcp.JobCancelled {
			end := fmt.Sprintf("%s %s %s/%s", j.Kind, j.State, j.Error.Code, j.Error.Reason)
			if ends[end]++; ends[end] <= 3 {
				t.Log(harness.DescribeJob(j.JobView))
			}
		}
		if slices.ContainsFunc(s.killed, func(at time.Time) bool {
			return j.CreatedAt.Before(at) && j.FinishedAt != nil && j.FinishedAt.After(at)
		}) {
			b.cut++
		}
	}
	for _, sim := range v.stored.Sims {
		b.clones += sim.Clones
	}
	for rule, n := range v.rules {
		switch rule {
		case history.RuleOnce, history.RuleMachine, history.RuleClones, history.RuleFork:
			b.duplicates += n
		case history.RuleOrphan:
			b.orphans += n
		case history.RuleStored, history.RuleEnds, history.RuleWrongEnd, history.RuleMissing, history.RuleGap:
			b.lost += n
		case history.RuleQuota, history.RuleCapacity, history.RuleLeak:
			b.leaks += n
		default:
			b.other += n
		}
	}
	b.other += v.complaints
	if len(ends) > 0 {
		t.Logf("jobs that neither succeeded nor were cancelled: %v", ends)
	}
	if b.cut == 0 {
		t.Error("no kill fell into a job: the moments are wrong")
	}
	return b
}

// printBooks prints one table, a column for each run.
func printBooks(all []*books, from uint64) {
	for _, line := range []struct {
		what string
		of   func(*books) any
	}{
		{"", func(b *books) any { return b.title }},
		{"kill -9", func(b *books) any { return b.kills }},
		{"freezes", func(b *books) any { return b.freezes }},
		{"calls", func(b *books) any { return b.calls }},
		{"  tries of them", func(b *books) any { return b.tries }},
		{"  acknowledged", func(b *books) any { return b.acknowledged }},
		{"  refused", func(b *books) any { return b.refused }},
		{"jobs", func(b *books) any { return b.jobs }},
		{"  that a kill cut", func(b *books) any { return b.cut }},
		{"  succeeded", func(b *books) any { return b.succeeded }},
		{"  cancelled", func(b *books) any { return b.cancelled }},
		{"  failed", func(b *books) any { return b.failed }},
		{"  needs_attention", func(b *books) any { return b.needsAttention }},
		{"clones counted by sim", func(b *books) any { return b.clones }},
		{"duplicates", func(b *books) any { return b.duplicates }},
		{"orphans", func(b *books) any { return b.orphans }},
		{"lost jobs", func(b *books) any { return b.lost }},
		{"leaked holds", func(b *books) any { return b.leaks }},
		{"other violations", func(b *books) any { return b.other }},
		{"seconds a kill", func(b *books) any { return fmt.Sprintf("%.2f", b.perKill.Seconds()) }},
		{"  a restart, p50", func(b *books) any { return fmt.Sprintf("%.2f", history.Quantile(b.starts, .5).Seconds()) }},
		{"  a restart, worst", func(b *books) any { return fmt.Sprintf("%.2f", history.Quantile(b.starts, 1).Seconds()) }},
		{"seconds in all", func(b *books) any { return fmt.Sprintf("%.0f", b.took.Seconds()) }},
	} {
		fmt.Printf("%-22s", line.what)
		for _, b := range all {
			fmt.Printf(" %11v", line.of(b))
		}
		fmt.Println()
	}
	fmt.Printf("seed %d\n", from)
}
