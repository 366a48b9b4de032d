package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const (
	suitesFile = "deploy/ci/suites.txt"
	longFile   = "deploy/ci/long-tests.txt"
	// defaultSuite runs every test that neither file assigns.
	defaultSuite = "unit"
	// longRace is the part whose tests are left to make test-long only under the race detector.
	longRace = "race"
)

// rule is a line of suitesFile or longFile.
type rule struct {
	suite    string
	packages string // a directory, or with /... also those below it
	test     string // TEST, TEST/SUBTEST, */SUBTEST, or empty for the whole package
	origin   string // file and line
}

// layout is the tests of a repository and the rules that assign them to suites.
type layout struct {
	root        string
	packages    []testPackage
	rules, long []rule
}

func readLayout(root string) (*layout, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	l := &layout{}
	if l.root, err = filepath.EvalSymlinks(root); err != nil {
		return nil, err
	}
	if l.rules, err = readRules(root, suitesFile); err != nil {
		return nil, err
	}
	if l.long, err = readRules(root, longFile); err != nil {
		return nil, err
	}
	l.packages, err = findTests(l.root)
	return l, err
}

func readRules(root, file string) ([]rule, error) {
	text, err := textfile.Read(filepath.Join(root, file))
	if err != nil {
		return nil, err
	}
	var rules []rule
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		origin := fmt.Sprintf("%s:%d", file, i+1)
		switch fields := strings.Fields(line); {
		case len(fields) == 0:
		case len(fields) == 2 && file == suitesFile:
			rules = append(rules, rule{suite: fields[0], packages: fields[1], origin: origin})
		case len(fields) == 3:
			rules = append(rules, rule{suite: fields[0], packages: fields[1], test: fields[2], origin: origin})
		default:
			return nil, fmt.Errorf("%s: expected a suite, a package and a test, got %q", origin, line)
		}
	}
	return rules, nil
}

// matches reports whether a pattern of packages includes dir.
func matches(pattern, dir string) bool {
	if parent, ok := strings.CutSuffix(pattern, "/..."); ok {
		return within(dir, parent)
	}
	return pattern == dir
}

// within reports whether a directory or test is parent or below it.
func within(name, parent string) bool { return name == parent || strings.HasPrefix(name, parent+"/") }

// owner returns the suite of those tests of a package that no rule names. The last matching rule wins.
func (l *layout) owner(p testPackage) string {
	for _, r := range slices.Backward(l.rules) {
		if r.test == "" && matches(r.packages, p.dir) {
			return r.suite
		}
	}
	return defaultSuite
}

// claims maps the tests and subtests that rules name to their suites.
func (l *layout) claims(p testPackage) map[string]string {
	named, expanded := map[string]string{}, map[string]string{}
	for _, r := range l.rules {
		if r.test == "" || !matches(r.packages, p.dir) {
			continue
		}
		subtest, wildcard := strings.CutPrefix(r.test, "*/")
		if !wildcard {
			named[r.test] = r.suite
			continue
		}
		for test, subtests := range p.tests {
			if slices.Contains(subtests, subtest) {
				expanded[test+"/"+subtest] = r.suite
			}
		}
	}
	maps.Copy(expanded, named)
	return expanded
}

// selection is what a suite runs of one package.
type selection struct {
	Dir   string
	Whole bool     // The suite has every test but Skip, also examples, which Run does not list.
	Run   []string // tests and subtests
	Skip  []string
}

// selections lists what a suite runs, without the packages of which it runs nothing.
func (l *layout) selections(s suite) []selection {
	var all []selection
	for _, p := range l.packages {
		selected := l.selection(s, p)
		selected.Run = slices.DeleteFunc(selected.Run, selected.skips)
		slices.Sort(selected.Run)
		slices.Sort(selected.Skip)
		if len(selected.Run) > 0 {
			all = append(all, selected)
		}
	}
	return all
}

func (l *layout) selection(s suite, p testPackage) selection {
	selected := selection{Dir: p.dir}
	for _, r := range l.long {
		switch {
		case !matches(r.packages, p.dir):
		case s.Command == testLong && r.suite == s.Name:
			selected.Run = append(selected.Run, r.test)
		case s.Command != testLong && (r.suite != longRace || s.Race):
			selected.Skip = append(selected.Skip, r.test)
		}
	}
	if s.Command == testLong {
		return selected
	}
	selected.Whole = l.owner(p) == s.Name || s.repeats(p.dir)
	if selected.Whole {
		selected.Run = slices.Collect(maps.Keys(p.tests))
	}
	if s.repeats(p.dir) {
		return selected
	}
	for test, owner := range l.claims(p) {
		switch {
		case owner == s.Name && !selected.Whole:
			selected.Run = append(selected.Run, test)
		case owner != s.Name && (selected.Whole || strings.Contains(test, "/")):
			selected.Skip = append(selected.Skip, test)
		}
	}
	return selected
}

func (s selection) skips(test string) bool {
	return slices.ContainsFunc(s.Skip, func(skipped string) bool { return within(test, skipped) })
}

// flags returns the arguments that make a test binary run the selection.
func (s selection) flags() []string {
	flags := []string{"-test.skip=" + pattern(s.Skip)}
	if !s.Whole {
		flags = append(flags, "-test.run="+pattern(s.Run))
	}
	return flags
}

func pattern(tests []string) string {
	var alternatives []string
	for _, test := range tests {
		alternatives = append(alternatives, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
	}
	return strings.Join(alternatives, "|")
}
