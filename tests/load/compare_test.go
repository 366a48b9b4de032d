package load

import (
	"os"
	"slices"
	"time"
)

// compareWithRelease measures the targets that are ratios to commit 99396fb.
func compareWithRelease(b *bench) {
	for _, e := range []struct{ engine, create, stop, list, stored string }{
		{onSQLite, aimCreateSQLite, aimStopSQLite, aimListSQLite, aimBytesSQLite},
		{onPostgres, aimCreatePostgres, aimStopPostgres, aimListPostgres, aimBytesPostgres},
	} {
		b.sayHeading(e.engine, versionName(0), versionName(1))
		ratios := b.compareOn(e.engine, releaseBin(b), "stop")
		b.aim(e.create, ratios["create"])
		b.aim(e.stop, ratios["stop"])
		b.aim(e.list, ratios["list"])
		b.aim(e.stored, ratios["stored"])
	}
}

// compareWithBase does the same for any other hcpd, with more operations and without targets.
func compareWithBase(b *bench) {
	b.say("the base is %s", os.Getenv("HCP_BENCH_BASE_NAME"))
	for _, engine := range []string{onSQLite, onPostgres} {
		b.sayHeading(engine, "base", "current")
		b.compareOn(engine, otherBin(b, "HCP_BENCH_BASE"), "stop", "start", "delete")
	}
}

const onSQLite, onPostgres = "SQLite", "PostgreSQL"

// compareOn lets base and this version take turns at creates, lists and the changes. It returns the ratios of CPU time
// by operation, and that of the database's growth as "stored".
func (b *bench) compareOn(engine, base string, changes ...string) map[string]float64 {
	const warmUp, rounds, n = 200, 7, 400
	var planes [2]*plane
	var before [2]float64
	cpu := []metric{totalCPU}
	for i, bin := range []string{base, currentBin(b)} {
		var db *database
		if engine == onPostgres {
			db, cpu = startDatabase(b, "on"), []metric{totalCPU, databaseCPU}
		}
		planes[i] = startPlane(b, bin, db, 1)
		planes[i].create(b, warmUp)
		before[i] = planes[i].storedKiB(b)
	}
	all := slices.Concat(cpu, []metric{elapsed, flushes, objects})
	creates := inTurns(planes, rounds, func(p *plane, _ int) sample { return p.create(b, n) })
	ratios := map[string]float64{"create": b.sayRatios("create", creates, all...)}

	var growth paired
	for i, p := range planes {
		newCaller(p.nodes[0]).awaitAddress(b, p.vms[len(p.vms)-1])
		growth[i] = []sample{{stored: (p.storedKiB(b) - before[i]) / (rounds * n)}}
	}
	ratios["stored"] = b.sayRatios("", growth, stored)

	tokens := map[*plane]string{}
	b.sayRatios("first list", inTurns(planes, (warmUp+rounds*n)/1000, func(p *plane, _ int) (s sample) {
		s, tokens[p] = b.listPage(p, tokens[p], 1)
		return s
	}), cpu...)
	ratios["list"] = b.sayRatios("repeated list", inTurns(planes, rounds, func(p *plane, _ int) sample {
		s, _ := b.listPage(p, "", 25)
		return s
	}), cpu...)

	for _, v := range verbs() {
		if slices.Contains(changes, v.name) {
			ratios[v.name] = b.sayRatios(v.name, inTurns(planes, rounds, func(p *plane, round int) sample {
				return p.change(b, v.method, v.suffix, p.vms[round*n:][:n])
			}), all...)
		}
	}
	for _, p := range planes {
		stop(b, p.nodes[0].hcpd)
	}
	return ratios
}

// listPage reads the same page of 1,000 VMs n times. next is the token of the page after it.
func (b *bench) listPage(p *plane, token string, n int) (s sample, next string) {
	path := "/vms?page_size=1000"
	if token != "" {
		path += "&page_token=" + token
	}
	var body []byte
	s = p.batch(b, 1, n, 0, func(c *caller, _ int) (_, _ time.Duration, err error) {
		body, err = c.read(path)
		return 0, 0, err
	})
	return s, field(body, "next_page_token")
}
