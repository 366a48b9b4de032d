package load

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// selfBackupCosts times HCP's automatic backup with its test restore, and the creates beside it.
func selfBackupCosts(b *bench) {
	w := start(b)
	m := newModel(b, w)
	b.say("%7s %9s %7s %12s %12s %6s", "VMs", "file", "backup", "create alone", "beside it", "ratio")
	var took []time.Duration
	for _, n := range []int{10_000, 100_000} {
		w.grow(b, m, n, "--backup.disabled=false", "--provider.inventory-interval", "1h", "--vm-metrics.disabled")
		w.awaitFirstLooks(b)
		if !w.awaitMetering(b) {
			b.Fatalf("metering did not finish reading %d VMs", n)
		}
		l := &selfBackupLab{bench: b, w: w, size: n}
		took = append(took, l.measure())
	}
	b.say("ten times the VMs take %.1f times as long", took[1].Seconds()/took[0].Seconds())
}

type selfBackupLab struct {
	*bench
	w             *world
	size, created int
	// former is the newest backup from before the one that is being made.
	former string
}

func (l *selfBackupLab) find(name string) []string {
	paths, err := filepath.Glob(filepath.Join(l.w.dir, "data", "backups", "*", name))
	check(l, err)
	return paths
}

func (l *selfBackupLab) newest() string { return slices.Max(append(l.find("hcp-*/store.backup"), "")) }

func (l *selfBackupLab) isDone() bool { return l.newest() != l.former }

func (l *selfBackupLab) await(what string, holds func() bool) {
	harness.Eventually(l, 10*time.Minute, what, func() string {
		if holds() {
			return ""
		}
		return "not yet"
	})
}

func (l *selfBackupLab) begin() {
	l.former = l.newest()
	l.w.ops(l, http.MethodPost, "/system/backups", nil)
	l.await("a backup has begun", func() bool { return len(l.find(".unfinished")) > 0 || l.isDone() })
}

// create returns the time until a new VM runs, after a pause that stands for the time between two tenants' requests.
func (l *selfBackupLab) create() time.Duration {
	harness.Pause(20 * time.Millisecond)
	l.created++
	_, _, done, err := newCaller(l.w).create(fmt.Sprint("beside-", l.size, "-", l.created))
	check(l, err)
	return done
}

// measure takes turns, so that a change of the machine's speed affects both series.
func (l *selfBackupLab) measure() time.Duration {
	l.begin()
	l.await("the first backup is done", l.isDone)
	var alone, beside, backups []time.Duration
	for range 3 {
		for range 50 {
			alone = append(alone, l.create())
		}
		l.begin()
		began := now()
		for !l.isDone() {
			beside = append(beside, l.create())
		}
		backups = append(backups, now().Sub(began))
	}
	file, err := os.Stat(l.newest())
	check(l, err)
	took := quantile(backups, .5)
	l.say("%7d %5.1f MiB %5.1f s %12s %12s %5.2fx", l.size, float64(file.Size())/(1<<20), took.Seconds(), ms(alone, .5), ms(beside, .5),
		quantile(beside, .5).Seconds()/quantile(alone, .5).Seconds())
	return took
}
