package main

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// The commands, named after their make targets.
const (
	test        = "test"
	testChanged = "test-changed"
	testLong    = "test-long"
)

// lane is a queue of suites. The lanes of a command run side by side.
type lane int

const (
	first lane = iota
	second
	background
)

// suite is a group of tests that is run, timed and skipped as one. Unless it is a script, suitesFile or longFile
// assigns its tests.
type suite struct {
	Name    string
	Command string `json:"-"`
	Lane    lane   `json:"-"`
	Nice    int    `json:"-"` // Suites that only compute yield to those whose servers have timeouts.

	Script   []string
	Race     bool
	Repeats  []string // packages of which it runs all tests, whichever suite they belong to
	Root     bool
	GOGC     string // A higher value than the default saves CPU time, where the tests do not measure memory.
	Programs []program

	// The other fields complete the inputs of a suite of make test-changed.
	Drivers []string // the hypervisors that it uses
	Builds  []string // packages that its tests or scripts compile themselves
	Inputs  []string // git pathspecs of other files that it reads
	Tools   []string // programs that Debian lacks
}

// suites lists the suites of all commands. docs/testing.md describes them.
func suites(l *layout) []suite {
	var all []suite
	for command, list := range map[string][]suite{test: quickSuites(), testChanged: changedSuites(), testLong: longSuites(l)} {
		for _, s := range list {
			s.Command = command
			all = append(all, s)
		}
	}
	return all
}

func quickSuites() []suite {
	return []suite{
		{Name: defaultSuite, GOGC: "400", Programs: []program{hcpd, hcpctl}},
		{Name: "e2e", Lane: second, Root: true, Programs: []program{hcpd, hcpctl, hcpdClock, natsServer, consumer}},
		{Name: "compat", Lane: second, GOGC: "400", Programs: []program{hcpd, hcpctl, hcpdClock}},
		{Name: "lint", Lane: background, Nice: 10, Script: []string{"deploy/ci/lint.sh"}},
		{Name: "proof", Lane: background, Nice: 10},
	}
}

func changedSuites() []suite {
	const provider = "cmd/terraform-provider-lotuscloud"
	const playwright = "api/web/node_modules/.bin/playwright" // It is missing where Node.js is too old.
	return []suite{
		{
			Name: "race",
			Race: true,
			GOGC: "200",
			Repeats: []string{
				"actors/...", "api/...", "cluster/...", "transport/...", "drivers/sim/...",
				"persistence/postgres/...", "persistence/secrets/...", "persistence/sqlite/...", "persistence/sqlstore/...",
			},
		},
		{
			Name:     "chaos",
			Root:     true,
			Programs: []program{hcpd, hcpctl, hcpdClock, natsServer, consumer, hcpdPrevious, hcpdFirst, hcpdSecond},
		},
		{
			Name:     "libvirt",
			Root:     true,
			Programs: []program{hcpd, hcpctl},
			Drivers:  []string{"libvirt"},
			Inputs:   []string{"deploy/libvirt", "deploy/guest"},
		},
		{
			Name:     "network",
			Root:     true,
			Programs: []program{hcpd, hcpctl},
			Inputs:   []string{"deploy/ovn"},
		},
		{
			Name:     "integrations",
			Root:     true,
			Programs: []program{hcpd, hcpctl, natsServer},
			Inputs:   []string{"deploy/nginx", "deploy/observability"},
		},
		{
			Name:     "hyperv",
			Lane:     second,
			Programs: []program{hcpd, hcpctl, fakehv},
			Drivers:  []string{"hyperv"},
			Inputs:   []string{"deploy/*.ps1"},
			Tools:    []string{"pwsh"},
		},
		{
			Name:     "vsphere",
			Lane:     second,
			Programs: []program{hcpd, hcpctl, fakevc},
			Drivers:  []string{"vsphere"},
			Inputs:   []string{"docs/operators/vsphere-account.md"},
		},
		{Name: "proxmox", Lane: second, Programs: []program{hcpd, hcpctl, fakepve}, Drivers: []string{"proxmox"}},
		{Name: "regions", Lane: second, Programs: []program{hcpd, hcpctl, hcpdSecond}},
		{Name: "extended", Lane: second, Root: true, Programs: []program{hcpd, hcpctl, hcpdClock, natsServer, consumer}},
		{
			Name:     "iac",
			Lane:     second,
			Nice:     5,
			Programs: []program{hcpd, hcpctl, hcpdClock},
			Builds:   []string{provider},
			Inputs:   []string{"deploy/ansible", "deploy/examples", "deploy/package", "LICENSE", "tests/compat/testdata"},
			Tools:    []string{"tofu"},
		},
		{
			Name:     "examples",
			Lane:     second,
			Nice:     5,
			Programs: []program{hcpd, hcpctl},
			Builds:   []string{provider},
			Inputs: []string{
				"docs/terraform", "docs/ansible", "docs/users/vm-metrics.md", "docs/operators/kubernetes.md",
				"deploy/ansible", "deploy/helm", "deploy/observability", "deploy/package", "LICENSE",
			},
			Tools: []string{"tofu"},
		},
		{
			Name:     "web",
			Programs: []program{hcpd, hcpctl},
			Inputs:   []string{"api/web", "deploy/ci/node.sh", "deploy/nginx"},
			Tools:    []string{"node", playwright},
		},
		{
			Name:   "web-export",
			Lane:   background,
			Nice:   10,
			Script: []string{"deploy/ci/web.sh", "verify"},
			Inputs: []string{"api/web", "deploy/ci/node.sh", "deploy/ci/web.sh"},
			Tools:  []string{"node", playwright},
		},
		{
			Name:    "vet",
			Lane:    background,
			Nice:    10,
			Script:  []string{"deploy/ci/vet.sh"},
			Drivers: hypervisors,
			Inputs:  []string{"*.go", "*go.mod", "*go.sum", "deploy/ci/vet.sh"},
		},
		{Name: "costs", Lane: background, Programs: []program{hcpd, hcpctl}},
		{
			Name:     "deploy",
			Lane:     background,
			Nice:     10,
			Programs: []program{hcpd},
			Inputs:   []string{"deploy/helm", "deploy/compose", "deploy/observability"},
		},
		{
			Name:    "package",
			Lane:    background,
			Nice:    10,
			Script:  []string{"deploy/package/test.sh", "build"},
			Drivers: hypervisors,
			Builds:  []string{hcpd.Package, hcpctl.Package, provider},
			Inputs: []string{"deploy/package", "deploy/ansible", "deploy/nginx", "deploy/observability", "deploy/patroni",
				"LICENSE", "CHANGELOG.md", "docs/man"},
		},
	}
}

// longSuites has one suite for each part of longFile, and the scripts.
func longSuites(l *layout) []suite {
	var parts []suite
	for _, r := range l.long {
		if !slices.ContainsFunc(parts, func(s suite) bool { return s.Name == r.suite }) {
			parts = append(parts, suite{Name: r.suite, Race: r.suite == longRace, Root: r.suite != longRace, Programs: programsOf(r.suite)})
		}
	}
	return append(parts,
		// A count of inputs, not a duration: every machine does the same amount of work.
		suite{Name: "fuzz", Script: []string{"env", "FUZZTIME=40000x", "deploy/ci/fuzz.sh"}},
		suite{Name: "package", Script: []string{"deploy/package/test.sh"}, Programs: []program{fakepve}},
		suite{Name: "tutorial", Script: []string{"deploy/package/tutorial.sh"}},
	)
}

// programsOf returns what a part of make test-long starts. Building the earlier releases takes minutes.
func programsOf(part string) []program {
	if part == "patroni" {
		return []program{hcpd, hcpctl}
	}
	return programs
}

// choose returns the suites of a command: those that are named, or else all.
func choose(all []suite, command string, names []string) ([]suite, error) {
	var known []string
	var chosen []suite
	for _, s := range all {
		if s.Command != command {
			continue
		}
		known = append(known, s.Name)
		if len(names) == 0 || slices.Contains(names, s.Name) {
			chosen = append(chosen, s)
		}
	}
	if known == nil {
		return nil, fmt.Errorf("there is no command %q; use %s, %s or %s", command, test, testChanged, testLong)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("make %s has no suite %q; use one or more of: %s", command, name, strings.Join(known, " "))
		}
	}
	return chosen, nil
}

func (s suite) repeats(dir string) bool {
	// The crash proof runs one goroutine at a time, so the race detector would find nothing.
	return dir != "actors/saga/sagatest" && slices.ContainsFunc(s.Repeats, func(pattern string) bool { return matches(pattern, dir) })
}

// goTestFlags leaves vet to its own suite, because go test would analyze every dependency for each set of flags.
func (s suite) goTestFlags() []string {
	flags := []string{"-count=1", "-timeout=30m", "-vet=off"}
	if s.Command == testLong {
		flags = append(flags, "-p=1")
	} else {
		// Most tests wait more than they compute, so more of them run at once than there are cores.
		flags = append(flags, "-p="+strconv.Itoa(runtime.NumCPU()+1), "-parallel="+strconv.Itoa(2*runtime.NumCPU()))
	}
	if s.Race {
		// SQLite is translated C whose memory the detector cannot see: instrumenting it finds nothing and makes each
		// statement ten times slower. Its Go driver is instrumented.
		flags = append(flags, "-race")
		for _, packages := range []string{"sqlite/lib", "libc/...", "memory"} {
			flags = append(flags, "-gcflags=modernc.org/"+packages+"=-race=false -d=checkptr=0 -dwarf=false")
		}
	}
	return flags
}
