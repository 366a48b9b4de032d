package load

import (
	"os"
	"time"
)

// compareWith runs another hcpd beside this one, turn by turn, so that what else the machine
// does falls on both. HCP_BENCH_BASE is the other: the last release, or what one asks for.
func compareWith(b *bench) {
	base := os.Getenv("HCP_BENCH_BASE")
	if base == "" {
		b.say("not measured: there is no other hcpd to compare with")
		return
	}
	const rounds, clients, n = 12, 16, 150
	planes := []*world{startOf(b, base), start(b)}
	for _, w := range planes {
		lives(b, w, clients, n, nil, func(string, figures) {}) // what happens only once is over
	}
	took := map[string]*[2][]figures{}
	note := func(plane int, what string, f figures) {
		if took[what] == nil {
			took[what] = &[2][]figures{}
		}
		took[what][plane] = append(took[what][plane], f)
	}
	for round := range rounds {
		for turn := range planes {
			at := (round + turn) % 2 // who begins changes: the first finds the machine warmer or colder
			w := planes[at]
			lives(b, w, clients, n, func([]string) {
				note(at, "list of 100", measure(b, w, 4, 200, func(c *caller, _ int) (accept, done time.Duration, err error) {
					began := now()
					_, err = c.read("/vms?page_size=100")
					return 0, now().Sub(began), err
				}))
			}, func(verb string, f figures) { note(at, verb, f) })
		}
	}
	b.say("this hcpd relative to %s, %d alternating rounds; median ratio and quartiles, below 1 is better", os.Getenv("HCP_BENCH_BASE_NAME"), rounds)
	for _, what := range []string{"create", "stop", "start", "delete", "list of 100"} {
		for _, of := range []struct {
			name string
			get  func(f figures) float64
		}{
			{"CPU", func(f figures) float64 { return f.CPU }}, {"time", func(f figures) float64 { return 1 / f.rate }},
			{"flushes", func(f figures) float64 { return f.Flushes }}, {"objects", func(f figures) float64 { return f.Objects }},
		} {
			if what == "list of 100" && of.name == "flushes" {
				continue // it has none of its own
			}
			var each [2][]float64
			for plane, all := range took[what] {
				for _, f := range all {
					each[plane] = append(each[plane], of.get(f))
				}
			}
			s, _ := compare(each[0], each[1])
			b.say("%-12s %-8s %.2f (%.2f to %.2f)  %s", what, of.name, s.median, s.low, s.high, s.verdict())
		}
	}
}
