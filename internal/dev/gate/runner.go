package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// runner runs the suites of one command.
type runner struct {
	layout   *layout
	results  string // receives NAME.json, the events of each suite in the format of go test -json
	passes   passes
	force    bool // Recorded passes are ignored.
	progress *progress
}

// job is a suite that has to run.
type job struct {
	suite
	inputs fingerprint // only in make test-changed
	commit string      // empty if there were uncommitted files at the start
	stage  *stage
}

// run runs the suites that have not passed with the same inputs. A failed suite does not stop the others.
func (r *runner) run(ctx context.Context, chosen []suite) error {
	defer r.progress.start()()
	jobs, err := r.plan(ctx, chosen)
	if err != nil {
		return err
	}
	var wanted []program
	for _, j := range jobs {
		wanted = append(wanted, j.Programs...)
	}
	if len(wanted) > 0 {
		build := r.progress.begin("build", 0)
		err := buildPrograms(ctx, r.layout.root, wanted)
		if err == nil {
			err = copyPrograms(ctx, r.layout.root, r.programs(), wanted)
		}
		r.progress.end(build, err)
		if err != nil {
			return err
		}
	}

	var mu sync.Mutex
	var failed []string
	inLanes(jobs, func(j *job) {
		if ctx.Err() == nil && r.runJob(ctx, j) != nil {
			mu.Lock()
			defer mu.Unlock()
			failed = append(failed, j.Name)
		}
	})
	if err := os.WriteFile(filepath.Join(r.results, "summary"), r.progress.summary(), 0o644); err != nil {
		return err
	}
	switch {
	case ctx.Err() != nil:
		return errors.New("the run was interrupted")
	case len(failed) > 0:
		return fmt.Errorf("tests failed in: %s", strings.Join(failed, ", "))
	}
	return nil
}

// programs is the directory with the programs of this run.
func (r *runner) programs() string { return filepath.Join(r.results, "bin") }

// plan takes the fingerprints before anything is built, and reports the suites that need not run.
func (r *runner) plan(ctx context.Context, chosen []suite) ([]*job, error) {
	var jobs []*job
	for _, s := range chosen {
		j := &job{suite: s}
		if s.Command == testChanged {
			var inputsErr, commitErr error
			j.inputs, inputsErr = r.layout.fingerprint(ctx, s)
			j.commit, commitErr = cleanCommit(ctx, r.layout.root)
			if err := errors.Join(inputsErr, commitErr); err != nil {
				return nil, fmt.Errorf("read the inputs of %s: %w", s.Name, err)
			}
			if commit := r.passes.find(s, j.inputs); commit != "" && !r.force {
				r.progress.skip(s.Name, "it passed with the same inputs at commit "+commit)
				continue
			}
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// inLanes runs the jobs of each lane in order, and the lanes side by side.
func inLanes(jobs []*job, run func(*job)) {
	lanes := map[lane][]*job{}
	for _, j := range jobs {
		lanes[j.Lane] = append(lanes[j.Lane], j)
	}
	var wg sync.WaitGroup
	for _, queue := range lanes {
		wg.Go(func() {
			for _, j := range queue {
				run(j)
			}
		})
	}
	wg.Wait()
}

func (r *runner) runJob(ctx context.Context, j *job) error {
	selections := r.layout.selections(j.suite)
	total := 0
	for _, selected := range selections {
		total += len(selected.Run)
	}
	j.stage = r.progress.begin(j.Name, total)
	err := r.execute(ctx, j, selections)
	if j.Command == testChanged && ctx.Err() == nil {
		if err == nil {
			err = r.recordPass(ctx, j)
		} else {
			// One pass does not outweigh a failure with the same inputs.
			err = errors.Join(err, r.passes.forget(j.suite, j.inputs))
		}
	}
	r.progress.end(j.stage, err)
	return err
}

// recordPass records the pass, unless it may not stand for the committed inputs.
func (r *runner) recordPass(ctx context.Context, j *job) error {
	now, inputsErr := r.layout.fingerprint(ctx, j.suite)
	commit, commitErr := cleanCommit(ctx, r.layout.root)
	if err := errors.Join(inputsErr, commitErr); err != nil {
		return err
	}
	switch {
	case len(j.inputs.missing) > 0:
		j.stage.note = "not recorded: " + strings.Join(j.inputs.missing, " and ") + " is not installed"
	case j.commit == "" || commit == "":
		j.stage.note = "not recorded: there are uncommitted files"
	case now.hash != j.inputs.hash || now.modified != j.inputs.modified:
		j.stage.note = "not recorded: its inputs changed during the run"
	default:
		return r.passes.record(j.suite, j.inputs, j.commit)
	}
	return nil
}

// environment is what the processes of a job get.
func (j *job) environment(bin string) []string {
	env := append(os.Environ(), "HCPTEST_BIN="+bin)
	if j.Race {
		env = append(env, "CGO_ENABLED=1")
	}
	if j.Command == testChanged && len(j.inputs.missing) == 0 {
		// A pass may be recorded, so no test may skip for lack of a tool.
		env = append(env, "HCP_REQUIRE_TOOLS=1")
	}
	return env
}
