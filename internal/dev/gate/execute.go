package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// compilerEnv saves CPU time in the compiler and the linker, like go_build in deploy/ci/lib.sh. It does not change what
// they produce.
func compilerEnv() []string {
	return []string{"GOGC=400", "GOMAXPROCS=" + strconv.Itoa((runtime.NumCPU()+1)/2)}
}

// execute runs the script or the Go tests of a job, and writes their events to the results.
func (r *runner) execute(ctx context.Context, j *job, selections []selection) (err error) {
	dir := filepath.Join(r.results, j.Name)
	bin := filepath.Join(dir, "bin")
	if err := linkPrograms(r.programs(), bin, j.Programs); err != nil {
		return err
	}
	file, err := os.Create(dir + ".json")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	events := newEvents(file, j.stage, r.progress)

	if j.Script != nil {
		cmd := j.process(ctx, r.layout.root, bin, j.Script...)
		out, err := cmd.CombinedOutput()
		j.stage.charge(cmd.ProcessState)
		return errors.Join(err, events.script(j.Name, string(out), err))
	}
	if len(selections) == 0 {
		return fmt.Errorf("%s assigns no test to this suite", suitesFile)
	}
	if err := r.goTest(ctx, j, selections, dir, events); err != nil {
		return err
	}
	return errors.Join(events.checkAllRan(j.suite, selections), checkPrograms(bin, j.Programs), r.checkReads(ctx, j, selections, dir))
}

func (j *job) process(ctx context.Context, dir, bin string, args ...string) *exec.Cmd {
	cmd := command(ctx, dir, append([]string{"nice", "-n", strconv.Itoa(j.Nice)}, args...)...)
	cmd.Env = j.environment(bin)
	return cmd
}

// launch tells execTests how to start the test binaries of a suite.
type launch struct {
	Flags map[string][]string // by the absolute directory of the package
	GOGC  string              // the value for the tests, as opposed to the compiler
}

// goTest runs one go test for each module. Its -run and -skip would apply to all packages alike, although tests of
// different packages share names, so each binary gets its own through execTests.
func (r *runner) goTest(ctx context.Context, j *job, selections []selection, dir string, events *events) error {
	plan := launch{Flags: map[string][]string{}, GOGC: j.GOGC}
	var dirs []string
	for _, selected := range selections {
		dirs = append(dirs, selected.Dir)
		plan.Flags[filepath.Join(r.layout.root, selected.Dir)] = append(selected.flags(), "-test.testlogfile="+readLog(dir, selected))
	}
	planFile := filepath.Join(dir, "launch")
	raw, marshalErr := json.Marshal(plan)
	self, selfErr := os.Executable()
	if err := errors.Join(marshalErr, selfErr, os.WriteFile(planFile, raw, 0o644)); err != nil {
		return err
	}
	launcher := fmt.Sprintf(`"%s" exec "%s"`, self, planFile)
	if j.Root && os.Geteuid() != 0 {
		launcher = "sudo -E " + launcher
	}

	var failures []error
	modules := byModule(r.layout.root, dirs)
	for _, module := range slices.Sorted(maps.Keys(modules)) {
		args := slices.Concat([]string{"go", "test", "-json", "-exec", launcher}, j.goTestFlags(), modules[module])
		cmd := j.process(ctx, filepath.Join(r.layout.root, module), filepath.Join(dir, "bin"), args...)
		var stderr strings.Builder
		cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, compilerEnv()...), events, &stderr
		if err := cmd.Run(); err != nil {
			failures = append(failures, fmt.Errorf("go test: %w\n%s", err, &stderr))
		}
		j.stage.charge(cmd.ProcessState)
	}
	return errors.Join(failures...)
}

// execTests replaces this process with a test binary. The go command starts it in the directory of the package.
func execTests(planFile string, args []string) error {
	var plan launch
	raw, readErr := os.ReadFile(planFile)
	dir, dirErr := syscall.Getwd() // os.Getwd would keep the symbolic links of $PWD.
	if err := errors.Join(readErr, dirErr, json.Unmarshal(raw, &plan)); err != nil {
		return err
	}
	if plan.Flags[dir] == nil {
		return fmt.Errorf("%s selects no tests of %s", planFile, dir)
	}
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool { return slices.Contains(compilerEnv(), variable) })
	if plan.GOGC != "" {
		env = append(env, "GOGC="+plan.GOGC)
	}
	return syscall.Exec(args[0], append(args, plan.Flags[dir]...), env)
}

func readLog(dir string, selected selection) string {
	return filepath.Join(dir, strings.ReplaceAll(selected.Dir, "/", "-")+".log")
}

// checkReads fails if a test opened a file of the repository that is no input of its suite, because a change to
// that file would leave a recorded pass in place. It cannot see what is opened by child processes, or before m.Run.
func (r *runner) checkReads(ctx context.Context, j *job, selections []selection, dir string) error {
	if j.Command != testChanged {
		return nil
	}
	known, err := gitFiles(ctx, r.layout.root)
	if err != nil {
		return err
	}
	var unlisted []string
	for _, selected := range selections {
		if j.repeats(selected.Dir) {
			continue // make test runs these tests on every change.
		}
		log, err := os.ReadFile(readLog(dir, selected))
		if err != nil {
			return err
		}
		for _, opened := range openedFiles(string(log), filepath.Join(r.layout.root, selected.Dir)) {
			file, inside := strings.CutPrefix(opened, r.layout.root+"/")
			if inside && slices.Contains(known, file) && !slices.Contains(j.inputs.files, file) {
				unlisted = append(unlisted, file)
			}
		}
	}
	if len(unlisted) == 0 {
		return nil
	}
	slices.Sort(unlisted)
	return fmt.Errorf("its tests read %s; add them to its Inputs in internal/dev/gate/suites.go", strings.Join(slices.Compact(unlisted), ", "))
}

// openedFiles lists the paths in the -test.testlogfile of a test binary that started in dir.
func openedFiles(log, dir string) []string {
	var opened []string
	for line := range strings.SplitSeq(log, "\n") {
		operation, name, _ := strings.Cut(line, " ")
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		switch operation {
		case "chdir":
			dir = name
		case "open", "stat":
			opened = append(opened, filepath.Clean(name))
		}
	}
	return opened
}
