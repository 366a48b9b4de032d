package load

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// compareWithRelease compares this version with release 0.2.0.
func compareWithRelease(b *bench) {
	for _, engine := range []string{onSQLite, onPostgres} {
		b.sayHeading(engine, "0.2.0", "current")
		b.compareOn(engine, otherBin(b, "HCP_BENCH_RELEASE"), "stop")
	}
}

// compareWithBase does the same for any other hcpd, with more operations.
func compareWithBase(b *bench) {
	b.say("the base is %s", os.Getenv("HCP_BENCH_BASE_NAME"))
	for _, engine := range []string{onSQLite, onPostgres} {
		b.sayHeading(engine, "base", "current")
		b.compareOn(engine, otherBin(b, "HCP_BENCH_BASE"), "stop", "start", "delete")
	}
}

const onSQLite, onPostgres = "SQLite", "PostgreSQL"

// compareOn lets base and this version take turns at creates, lists and the changes.
func (b *bench) compareOn(engine, base string, changes ...string) {
	const warmUp, rounds, n = 200, 7, 400
	var planes [2]*plane
	var before [2]float64
	cpu := []metric{totalCPU}
	for i, bin := range []string{base, currentBin(b)} {
		var db *database
		if engine == onPostgres {
			db, cpu = startDatabase(b, "on"), []metric{totalCPU, databaseCPU}
		}
		planes[i] = startPlane(b, copyOf(b, bin), db, 1)
		planes[i].create(b, warmUp)
		before[i] = planes[i].storedKiB(b)
	}
	all := slices.Concat(cpu, []metric{elapsed, flushes, objects})
	creates := inTurns(planes, rounds, func(p *plane, _ int) sample { return p.create(b, n) })
	b.sayRatios("create", creates, all...)

	var growth paired
	for i, p := range planes {
		newCaller(p.nodes[0]).awaitAddress(b, p.vms[len(p.vms)-1])
		growth[i] = []sample{{stored: (p.storedKiB(b) - before[i]) / (rounds * n)}}
	}
	b.sayRatios("", growth, stored)

	b.sayRatios("first list", inTurns(planes, rounds, func(p *plane, _ int) sample { return b.firstLists(p) }), cpu...)
	b.sayRatios("repeated list", inTurns(planes, rounds, func(p *plane, _ int) sample {
		return b.listPages(p, "", 25, 1)
	}), cpu...)
	b.sayRatios("at rest", b.atRest(planes), append(cpu, memory, private)...)

	for _, v := range verbs() {
		if slices.Contains(changes, v.name) {
			b.sayRatios(v.name, inTurns(planes, rounds, func(p *plane, round int) sample {
				return p.change(b, v.method, v.suffix, p.vms[round*n:][:n])
			}), all...)
		}
	}
	for _, p := range planes {
		stop(b, p.nodes[0].hcpd)
	}
}

// copyOf copies a program. How its file was written affects how many of its pages the kernel maps at a time.
func copyOf(t testing.TB, bin string) string {
	path := filepath.Join(t.TempDir(), "hcpd")
	check(t, exec.Command("install", bin, path).Run())
	return path
}

// firstLists restarts hcpd to empty its cache, and reads every VM once.
func (b *bench) firstLists(p *plane) sample {
	p.restart(b)
	pages := len(p.vms) / 1000
	b.listPages(p, "&deleted=true", pages, pages) // This warms up the process, and bypasses the cache.
	return b.listPages(p, "", pages, pages)
}

// listPages reads n pages of 1,000 VMs, and begins again at the first one after that many pages.
func (b *bench) listPages(p *plane, query string, n, pages int) sample {
	var next string
	return p.batch(b, 1, n, 0, func(c *caller, i int) (_, _ time.Duration, err error) {
		path := "/vms?page_size=1000" + query
		if i%pages > 0 {
			path += "&page_token=" + next
		}
		body, err := c.read(path)
		next = field(body, "next_page_token")
		return 0, 0, err
	})
}

// atRest restarts both sides and leaves them alone, at the same time. CPU time is per second.
func (b *bench) atRest(planes [2]*plane) (rest paired) {
	const rounds, window = 5, 30 * time.Second // Scans and VM metrics both repeat within the window.
	for _, p := range planes {
		p.restart(b)
	}
	harness.Pause(window) // The work that follows a start is over by then.
	for range rounds {
		before := [2]sample{planes[0].totals(b), planes[1].totals(b)}
		harness.Pause(window)
		for side, p := range planes {
			s := p.totals(b)
			for _, m := range []metric{totalCPU, databaseCPU} {
				s[m] = (s[m] - before[side][m]) / window.Seconds()
			}
			rest[side] = append(rest[side], s)
		}
	}
	return rest
}

// totals returns the memory of the first node, and the CPU time that it and its database have used. It sends no request.
func (p *plane) totals(t testing.TB) sample {
	w := p.nodes[0]
	s := sample{private: status(t, w.hcpd.Process.Pid, "RssAnon")}
	s[memory], _ = w.resident(t)
	if p.db != nil {
		s[databaseCPU] = milliseconds(familyCPU(t, p.db.pid))
	}
	s[totalCPU] = milliseconds(w.cpu(t)) + s[databaseCPU]
	return s
}
