package load

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// joinedPair returns a home region with that many projects, and a region that has joined it.
func joinedPair(b *bench, projects int) (home, joined *world) {
	home, joined = startOf(b, currentBin(b)), startOf(b, currentBin(b))
	for i := range projects - 4 { // Each region brings two.
		home.ops(b, http.MethodPost, "/projects", map[string]string{"name": fmt.Sprint("project-", i), "org": "dev"})
	}
	home.ops(b, http.MethodPost, "/region/init", v1.InitRegion{Name: "eu", RegionAddresses: v1.RegionAddresses{Endpoint: home.URL}})
	var invitation v1.RegionInvitation
	check(b, json.Unmarshal(home.ops(b, http.MethodPost, "/region-invitations", v1.InviteRegion{Name: "us"}), &invitation))
	in := v1.JoinRegion{Token: invitation.Token, Rename: harness.Region{Name: "us"}.Renames()}
	in.Endpoint = joined.URL
	joined.ops(b, http.MethodPost, "/region/join", in)
	return home, joined
}

// cpuMicros returns the CPU time of the servers during work, divided by n.
func cpuMicros(b *bench, n int, work func(), servers ...*world) float64 {
	total := func() (sum time.Duration) {
		for _, w := range servers {
			used, err := processCPU(w.hcpd.Process.Pid)
			check(b, err)
			sum += used
		}
		return sum
	}
	before := total()
	work()
	return float64((total() - before).Microseconds()) / float64(n)
}

func regionCosts(b *bench) {
	const rounds = 15
	single := startOf(b, currentBin(b))
	home, joined := joinedPair(b, 100)
	joined.Token = home.Token
	var reads, creates [2][]float64
	for round := range 1 + rounds {
		for i, w := range []*world{joined, single} {
			create := cpuMicros(b, 100, func() {
				drive(b, []*world{w}, 4, 100, func(c *caller, n int) (accept, done time.Duration, err error) {
					_, accept, done, err = c.create(fmt.Sprint("vm-", round, "-", n))
					return accept, done, err
				})
			}, w)
			read := cpuMicros(b, 3000, func() {
				drive(b, []*world{w}, 4, 3000, func(c *caller, _ int) (_, _ time.Duration, err error) {
					_, err = c.read("/vms/vm-0-0")
					return 0, 0, err
				})
			}, w)
			if round > 0 { // The first one warms up.
				reads[i], creates[i] = append(reads[i], read), append(creates[i], create)
			}
		}
	}
	b.sayPair("read a VM    %.0f µs in a joined region, %.0f µs in a single installation", reads[0], reads[1])
	b.sayPair("create a VM  %.0f µs in a joined region, %.0f µs in a single installation", creates[0], creates[1])

	largeHome, largeJoined := joinedPair(b, 10000)
	var changes [2][]float64
	for round := range 1 + rounds {
		for i, pair := range [][]*world{{largeHome, largeJoined}, {home, joined}} {
			if cost := cpuMicros(b, changesPerRound, func() { replicateChanges(b, pair[0], pair[1], round) }, pair...); round > 0 {
				changes[i] = append(changes[i], cost)
			}
		}
	}
	b.sayPair("one change   %.0f µs with 10,000 projects, %.0f µs with 100", changes[0], changes[1])
}

const changesPerRound = 200

// replicateChanges disables users in the home region, and returns when the other region has the last one.
func replicateChanges(b *bench, home, joined *world, round int) {
	var subject string
	for i := range changesPerRound {
		subject = fmt.Sprint("corp:user-", round, "-", i)
		home.ops(b, http.MethodPost, "/users", v1.UpdateUser{Subject: subject, Disabled: new(true), Reason: "left"})
	}
	harness.Eventually(b, time.Minute, "the change is replicated", func() string {
		request, err := http.NewRequestWithContext(b.Context(), http.MethodGet, joined.URL+"/v1/ops/users/"+subject, nil)
		check(b, err)
		request.Header.Set("Authorization", "Bearer "+joined.OpsToken)
		response, err := http.DefaultClient.Do(request)
		check(b, err)
		check(b, response.Body.Close())
		return map[bool]string{false: response.Status}[response.StatusCode == http.StatusOK]
	})
}
