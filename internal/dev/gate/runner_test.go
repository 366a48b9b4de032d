package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/clock"
)

// The go command starts test binaries through the running program, which here is this test.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "exec" {
		main()
	}
	os.Exit(m.Run())
}

// project is a small repository with a machine's recorded passes.
type project struct {
	t      *testing.T
	root   string
	passes passes
}

func newProject(t *testing.T, files map[string]string) project {
	t.Helper()
	t.Parallel()
	p := project{t, t.TempDir(), passes(t.TempDir())}
	p.write("go.mod", "module "+module+"\n\ngo 1.26\n")
	p.write(suitesFile, "")
	p.write(longFile, "")
	for name, content := range files {
		p.write(name, content)
	}
	p.shell("git init -q . && " + commitAll)
	return p
}

const commitAll = "git add -A && git -c user.name=test -c user.email=test@example.com commit -qm change"

func (p project) write(name, content string) {
	p.t.Helper()
	file := filepath.Join(p.root, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

func (p project) shell(script string) {
	p.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = p.root, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.root, "GIT_CONFIG_NOSYSTEM=1"}
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// run runs one suite of make test-changed, and returns the report.
func (p project) run(ctx context.Context, s suite, force bool) (string, error) {
	p.t.Helper()
	l, err := readLayout(p.root)
	if err != nil {
		p.t.Fatal(err)
	}
	s.Command = testChanged
	r := &runner{layout: l, results: p.t.TempDir(), passes: p.passes, force: force, progress: newProgress(p.t.Output(), clock.Real())}
	err = r.run(ctx, []suite{s})
	return strings.Join(strings.Fields(string(r.progress.summary())), " "), err
}

func (p project) expect(s suite, result string, details ...string) {
	p.t.Helper()
	report, err := p.run(p.t.Context(), s, false)
	if (err != nil) != (result == "FAILED") {
		p.t.Fatalf("the run ended with %v, want the result %s", err, result)
	}
	for _, want := range append(details, s.Name+" "+result) {
		if !strings.Contains(report, want) {
			p.t.Fatalf("the report lacks %q: %s", want, report)
		}
	}
}

// scripted is a suite that runs whatever the ignored file step says, so that its result changes and its inputs do not.
func scripted(t *testing.T) (project, suite) {
	t.Helper()
	p := newProject(t, map[string]string{".gitignore": "step\n", "step": "true", "input": "1", "other": "1"})
	return p, suite{Name: "script", Script: []string{"sh", "-e", "step"}, Inputs: []string{"input*"}}
}

func TestASuiteRunsAgainOnlyAfterAnInputChanged(t *testing.T) {
	p, s := scripted(t)
	p.expect(s, "passed")
	p.expect(s, "skipped", "passed with the same inputs at commit")
	p.shell("echo 2 >other && " + commitAll)
	p.expect(s, "skipped")
	for _, change := range []string{
		"echo 2 >input", "chmod +x input", "touch input-2", "git mv input-2 input-3", "ln -s deploy input-4", "echo >>go.mod",
	} {
		p.shell(change + " && " + commitAll)
		p.expect(s, "passed")
	}
	s.Script = append(s.Script, "argument")
	p.expect(s, "passed")
	p.expect(s, "skipped")
}

func TestAnUncommittedChangeIsRunAndNeverRecorded(t *testing.T) {
	p, s := scripted(t)
	p.write("other", "2")
	p.expect(s, "passed", "uncommitted files")
	p.shell("git checkout other")
	p.expect(s, "passed")
	for _, change := range []string{"echo 2 >input", "rm input", "touch input-2"} {
		p.shell(change)
		p.expect(s, "passed", "uncommitted files")
		p.shell("git checkout . && git clean -f")
	}
	p.expect(s, "skipped")
}

func TestAFailureRecordsNoPassAndRemovesAnEarlierOne(t *testing.T) {
	p, s := scripted(t)
	p.write("step", "false")
	p.expect(s, "FAILED")
	p.write("step", "true")
	p.expect(s, "passed")
	p.write("step", "false")
	if report, err := p.run(t.Context(), s, true); err == nil {
		t.Fatalf("a suite that was named did not run: %s", report)
	}
	p.expect(s, "FAILED")
}

func TestAnInterruptedRunRecordsNoPass(t *testing.T) {
	p, s := scripted(t)
	// The script reports success when it is interrupted.
	p.write("step", "trap 'exit 0' INT; echo >.git/started; while :; do sleep 0.1; done")
	p.shell("mkfifo .git/started")
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		if _, err := os.ReadFile(filepath.Join(p.root, ".git/started")); err != nil {
			t.Error(err)
		}
	}()
	if report, err := p.run(ctx, s, false); err == nil {
		t.Fatalf("the interrupted run succeeded: %s", report)
	}
	p.write("step", "true")
	p.expect(s, "passed")
}

func TestAChangeDuringTheRunRecordsNoPass(t *testing.T) {
	p, s := scripted(t)
	p.shell("git checkout -b other && touch input-2 && " + commitAll + " && git checkout -")
	for _, undone := range []string{"echo 2 >input; git checkout input", "git checkout other; git checkout -"} {
		p.shell("touch -t 200001010000 input .git/HEAD")
		p.write("step", undone)
		p.expect(s, "passed", "changed during the run")
	}
	p.write("step", "true")
	p.expect(s, "passed")
}

func TestOnlyTheNameOfACopiedPageIsAnInput(t *testing.T) {
	p, s := scripted(t)
	p.shell("echo 1 >input.md && " + commitAll)
	p.expect(s, "passed")
	p.shell("echo 2 >input.md && " + commitAll)
	p.expect(s, "skipped")
	p.shell("git rm input.md && " + commitAll)
	p.expect(s, "passed")
}

func TestToolsAreInputs(t *testing.T) {
	p, s := scripted(t)
	tool := filepath.Join(t.TempDir(), "tool")
	s.Tools = []string{tool}
	p.expect(s, "passed", "is not installed")
	p.expect(s, "passed", "is not installed")
	for _, version := range []string{"1", "2"} {
		p.shell("printf '#!/bin/sh\\necho " + version + "\\n' >" + tool + " && chmod +x " + tool)
		p.expect(s, "passed")
		p.expect(s, "skipped")
	}
}

func goTest(pkg, imports, body string) string {
	return "package " + pkg + "\nimport (\"testing\";" + imports + ")\n" + body
}

func TestGoTestsAreSelectedByPackageAndDependOnTheirImports(t *testing.T) {
	p := newProject(t, map[string]string{
		suitesFile:   "system a\nsystem b */fake\n",
		longFile:     "slow a TestSlow\n",
		"lib/lib.go": "package lib\nconst Works = true\n",
		"a/a_test.go": goTest("a", `"`+module+`/lib"`, `
			func TestShared(t *testing.T) { if !lib.Works { t.Fail() } }
			func TestSlow(t *testing.T) { t.Fail() }`),
		"b/b_test.go": goTest("b", "", `
			func TestShared(t *testing.T) { t.Fail() }
			func TestSlow(t *testing.T) { both(t) }
			func both(t *testing.T) { t.Run("fake", func(*testing.T) {}); t.Run("sim", (*testing.T).Fail) }`),
	})
	s := suite{Name: "system"}
	p.expect(s, "passed")
	p.expect(s, "skipped")
	p.shell("sed -i s/true/false/ lib/lib.go && " + commitAll)
	p.expect(s, "FAILED")
}

func TestASuiteFailsIfItsDefinitionIsIncomplete(t *testing.T) {
	p := newProject(t, map[string]string{
		suitesFile:       "system a\nsystem b TestB/renamed\n",
		"notes/page.txt": "text",
		"a/a_test.go": goTest("a", `"os"`, `func TestA(t *testing.T) {
			os.ReadFile("../notes/page.txt")
			os.WriteFile(os.Getenv("HCPTEST_BIN")+"/fake", nil, 0o600)
		}`),
		"b/b_test.go": goTest("b", "", "func TestB(*testing.T) {}"),
	})
	p.expect(suite{Name: "system"}, "FAILED", "its tests read notes/page.txt", "a test started fake", "TestB/renamed of b is assigned")
}
