package patroni

import (
	"fmt"
	"strings"
	"sync"
	"syscall"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Fault makes a healthy cluster promote its synchronous standby.
type Fault struct {
	Name string
	// Inject returns when the fault has begun, without waiting for the promotion. Call repair after the promotion.
	Inject func(Roles) (repair func())
}

// Faults returns a planned switchover, a crash and a freeze of the primary's whole server.
func Faults() []Fault {
	return []Fault{
		{Name: "switchover", Inject: switchOver},
		{Name: "kill", Inject: func(r Roles) func() {
			r.Primary.Kill()
			return r.Primary.Start
		}},
		{Name: "freeze", Inject: func(r Roles) func() {
			r.Primary.Freeze()
			return r.Primary.Thaw
		}},
	}
}

// Divergence freezes the primary while the other standby has more WAL than the synchronous one. Patroni must rewind
// that standby, and the new primary cannot commit until it has.
func Divergence() Fault {
	return Fault{Name: "divergence", Inject: func(r Roles) func() {
		t := r.Primary.cluster.t
		rewinds := func() int { return strings.Count(r.Other.read("patroni.log"), "running pg_rewind") }
		before := rewinds()
		const ofStandby = `(select %s from pg_stat_replication where application_name = '%s')`
		var sender int
		r.Primary.query("select "+fmt.Sprintf(ofStandby, "pid", r.Synchronous.Name), &sender)
		check(t, syscall.Kill(sender, syscall.SIGSTOP))
		var unsent string
		r.Primary.query(`select pg_create_restore_point('divergence')::text`, &unsent)
		r.Primary.query(`select pg_switch_wal()::text`, new(string))
		r.Primary.await("sends WAL to "+r.Other.Name,
			fmt.Sprintf("select "+ofStandby+" >= '%s'", "replay_lsn", r.Other.Name, unsent))
		r.Primary.Freeze()
		return func() {
			if rewinds() == before {
				t.Errorf("Patroni has not rewound %s", r.Other.Name)
			}
			r.Primary.Thaw()
		}
	}}
}

// switchOver returns when the primary has the request, so that the start of patronictl does not count as Patroni's time.
func switchOver(r Roles) (wait func()) {
	requests := func() int { return strings.Count(r.Primary.read("patroni.log"), "received switchover request") }
	before := requests()
	var running sync.WaitGroup
	r.Primary.cluster.t.Cleanup(running.Wait)
	running.Go(func() {
		if out, err := r.Other.patronictl("switchover", "--candidate", r.Synchronous.Name, "--force"); err != nil {
			r.Other.cluster.t.Errorf("patronictl switchover: %v\n%s", err, out)
		}
	})
	harness.Eventually(r.Primary.cluster.t, Bound, r.Primary.Name+" receives the switchover request", func() string {
		if requests() == before {
			return "its log does not have it"
		}
		return ""
	})
	return running.Wait
}
