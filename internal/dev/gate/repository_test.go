package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func repository(t *testing.T) *layout {
	t.Helper()
	l, err := readLayout("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// compiled keeps the expressions of starts, which meets each of them thousands of times.
type compiled map[string]*regexp.Regexp

// starts reports whether a test binary with these flags runs a test, by the rules of package testing.
func (c compiled) starts(flags []string, test string) bool {
	levels := strings.Split(test, "/")
	match := func(pattern string, partly bool) bool {
		return slices.ContainsFunc(strings.Split(pattern, "|"), func(alternative string) bool {
			for i, expression := range strings.Split(alternative, "/") {
				if i == len(levels) {
					return partly
				}
				if c[expression] == nil {
					c[expression] = regexp.MustCompile(expression)
				}
				if !c[expression].MatchString(levels[i]) {
					return false
				}
			}
			return true
		})
	}
	for _, flag := range flags {
		name, pattern, _ := strings.Cut(flag, "=")
		if pattern != "" && (name == "-test.run" && !match(pattern, true) || name == "-test.skip" && match(pattern, false)) {
			return false
		}
	}
	return true
}

func TestEveryTestBelongsToACommand(t *testing.T) {
	t.Parallel()
	l := repository(t)
	flags := map[string][][]string{}
	for _, s := range suites(l) {
		for _, selected := range l.selections(s) {
			flags[selected.Dir] = append(flags[selected.Dir], selected.flags())
		}
	}
	files, err := gitFiles(t.Context(), l.root, "*_test.go", ":(exclude,glob)**/testdata/**")
	if err != nil || len(files) == 0 {
		t.Fatalf("git lists no test file: %v", err)
	}
	for _, file := range files {
		if dir := file[:max(0, strings.LastIndex(file, "/"))]; flags[dir] == nil {
			t.Errorf("no suite runs the package of %s", file)
		}
	}
	expressions := compiled{}
	for _, p := range l.packages {
		var names []string
		for test, subtests := range p.tests {
			// A name that no rule knows stands for the subtests whose names are computed.
			for _, subtest := range append([]string{"any_other"}, subtests...) {
				names = append(names, test+"/"+subtest)
			}
		}
		for _, r := range slices.Concat(l.rules, l.long) {
			if matches(r.packages, p.dir) && strings.HasPrefix(r.test, "Test") {
				names = append(names, r.test)
			}
		}
		for _, name := range names {
			if !slices.ContainsFunc(flags[p.dir], func(f []string) bool { return expressions.starts(f, name) }) {
				t.Errorf("no suite runs %s of %s", name, p.dir)
			}
		}
	}
}

func TestEveryRuleNamesATestAndASuite(t *testing.T) {
	t.Parallel()
	l := repository(t)
	for _, r := range slices.Concat(l.rules, l.long) {
		test, subtest, _ := strings.Cut(r.test, "/")
		exists := slices.ContainsFunc(l.packages, func(p testPackage) bool {
			for name, subtests := range p.tests {
				if matches(r.packages, p.dir) && (test == "" || test == name || test == "*" && slices.Contains(subtests, subtest)) {
					return true
				}
			}
			return false
		})
		if !exists {
			t.Errorf("%s: there is no test %s in %s", r.origin, r.test, r.packages)
		}
	}
	for _, r := range l.rules {
		if !slices.ContainsFunc(suites(l), func(s suite) bool { return s.Name == r.suite && s.Command != testLong && s.Script == nil }) {
			t.Errorf("%s: there is no suite %s for Go tests", r.origin, r.suite)
		}
	}
}

func TestOnlyTheExamplesDependOnTheManual(t *testing.T) {
	t.Parallel()
	l := repository(t)
	for _, s := range changedSuites() {
		for _, input := range slices.Concat(s.Inputs, commonInputs) {
			files, err := gitFiles(t.Context(), l.root, input)
			if err != nil || len(files) == 0 {
				t.Errorf("the input %s of %s matches no file: %v", input, s.Name, err)
			}
			isPage := func(file string) bool { return within(file, "docs") && strings.HasSuffix(file, ".md") }
			isAccount := s.Name == "vsphere" && input == "docs/operators/vsphere-account.md" // Its fake has these permissions.
			if s.Name != "examples" && !isAccount && slices.ContainsFunc(files, isPage) {
				t.Errorf("%s depends on pages in %s; move the test that reads them to the suite examples", s.Name, input)
			}
		}
	}
}

func TestAHypervisorsSuiteDependsOnItsDriverAndTheCore(t *testing.T) {
	t.Parallel()
	l := repository(t)
	chosen, err := choose(suites(l), testChanged, []string{"hyperv", "vsphere"})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range chosen {
		files, _, err := l.inputFiles(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		for file, want := range map[string]bool{
			"drivers/hyperv/scripts/create-vm.ps1":    s.Name == "hyperv",
			"drivers/hyperv/hypervtest/cluster.go":    s.Name == "hyperv",
			"drivers/vsphere/vspheretest/contents.go": s.Name == "vsphere",
			"cmd/hcpd/serve.go":                       true,
			"tests/harness/world.go":                  true,
			"deploy/hyperv/Enable-HCP.ps1":            s.Name == "hyperv",
			"go.sum":                                  true,
			"cmd/hcpd/linked_test.go":                 false,
			"docs/operators/hyperv.md":                false,
		} {
			if got := slices.Contains(files, file); got != want {
				t.Errorf("%s is an input of %s: %v, want %v", file, s.Name, got, want)
			}
		}
	}
}
