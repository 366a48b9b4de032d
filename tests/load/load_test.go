package load

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

func now() time.Time { return clock.Real().Now() }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// section is a part of the benchmark that can be run alone.
type section struct {
	name string
	run  func(b *bench)
	// isAsked: it runs only when it is named.
	isAsked bool
}

// comparison is the section that is only printed: the page describes one version of HCP.
const comparison = "compare"

func sections() []section {
	return []section{{"calls", calls, false}, {"sizes", sizes, false}, {"watch", watch, false}, {"bulkhead", bulkhead, false}, {"notify", notifications, false},
		{"fairness", fairness, false}, {"graph", graphQueries, false}, {"usage", usageReports, false}, {"hcpctl", clientStart, false},
		{"events", eventCosts, false}, {"move", moves, false}, {"backup", backups, false}, {"terraform", terraformPlans, false}, {"ports", portCosts, false},
		{"release", compareWithRelease, false}, {"fleet", fleetCosts, false}, {"growth", postgresGrowth, false}, {"nodes", nodeCosts, false},
		{"libvirt", libvirtCreates, false}, {"observers", observerCosts, false}, {"rules", ruleCosts, false}, {"web", consoleLoads, false},
		{"databases", databaseCosts, false}, {"mongodb", engineCosts("mongodb"), false}, {"mysql", engineCosts("mysql"), false},
		{"kubernetes", clusterCosts, false}, {"edge", edgeCosts, false},
		{"containers", containerCosts, false},
		{"regions", regionCosts, false}, {"alarms", alarmCosts, false}, {"health", healthCosts, false},
		{"costs", costReports, false},
		{"kafka", deadBrokerCosts, false},
		{"keyvault", encryptionCosts, false}, {"queues", queueCosts, false}, {"patroni", patroniFailovers, false},
		{comparison, compareWithBase, true}, {"million", million, true}}
}

// bench is one section at work.
type bench struct {
	*testing.T
	machine machine
	text    *strings.Builder // what the section says
	reading []string         // what reads cost, said below the table of sizes
}

// say prints a line, and keeps it for the page.
func (b *bench) say(format string, args ...any) {
	line := strings.TrimRight(fmt.Sprintf(format, args...), " ") + "\n"
	fmt.Print(line)
	b.text.WriteString(line)
}

// TestBench is `make bench`: HCP_BENCH is "all", or the names of sections.
func TestBench(t *testing.T) {
	wanted := strings.Fields(os.Getenv("HCP_BENCH"))
	if len(wanted) == 0 {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	all := sections()
	for _, name := range wanted {
		if name != "all" && !slices.ContainsFunc(all, func(s section) bool { return s.name == name }) {
			t.Fatalf("there is no section %q", name)
		}
	}
	limits := measureMachine(t)
	for _, s := range all {
		if !slices.Contains(wanted, s.name) && (s.isAsked || !slices.Contains(wanted, "all")) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			b := &bench{T: t, machine: limits, text: &strings.Builder{}}
			fmt.Printf("\n%s\n", s.name)
			began := now()
			defer func() {
				if t.Skipped() { // bench.sh hides the lines of go test.
					fmt.Println("skipped; the page keeps its earlier figures")
				}
			}()
			s.run(b)
			fmt.Printf("(%.0f s)\n", now().Sub(began).Seconds())
			if !t.Failed() {
				b.publish(s.name)
			}
		})
	}
}

// publish writes what the section said to the performance page.
func (b *bench) publish(name string) {
	if name == comparison {
		return
	}
	b.rewrite(performancePage, "baseline", func(table string) string { return withBaseline(table, name, b.machine.cells()) })
	b.rewrite(performancePage, name, func(string) string { return fmt.Sprintf("```text\n%s```\n", b.text) })
}

const performancePage, sizingPage = "performance.md", "operators/sizing.md"

// rewrite changes a generated block of a page in the folder HCP_BENCH_DOCS, if that is set.
func (b *bench) rewrite(page, block string, change func(old string) string) {
	docs := os.Getenv("HCP_BENCH_DOCS")
	if docs == "" {
		return
	}
	path := filepath.Join(docs, page)
	raw, err := os.ReadFile(path)
	check(b, err)
	old, err := place(string(raw), block)
	check(b, err)
	text, err := replace(string(raw), block, change(old))
	check(b, err)
	check(b, os.WriteFile(path, []byte(text), 0o644))
}

func system() string {
	return fmt.Sprintf("%d cores, %s, %s %s", runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
