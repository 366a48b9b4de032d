// Command gate runs the test suites behind make test, make test-changed and make test-long. It installs nothing:
// deploy/ci/runner.sh prepares the machine and starts it in the root of the repository.
//
// Start reading at suites, which lists what each command runs, and then at runner.run.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/lotuscloud/hcp/internal/clock"
)

const usage = `usage: gate check COMMAND [SUITE...]         check the names
       gate run RESULTS COMMAND [SUITE...]   run suites, and write their events to the directory RESULTS
       gate build                            build all programs that tests start`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := dispatch(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func dispatch(ctx context.Context, args []string) error {
	switch {
	case len(args) >= 3 && args[0] == "exec":
		return execTests(args[1], args[2:])
	case len(args) == 1 && args[0] == "build":
		return buildPrograms(ctx, ".", programs)
	case len(args) >= 2 && args[0] == "check":
		_, _, err := load(args[1], args[2:])
		return err
	case len(args) >= 3 && args[0] == "run":
		return runCommand(ctx, args[1], args[2], args[3:])
	}
	return errors.New(usage)
}

func load(command string, names []string) (*layout, []suite, error) {
	l, err := readLayout(".")
	if err != nil {
		return nil, nil, err
	}
	chosen, err := choose(suites(l), command, names)
	return l, chosen, err
}

func runCommand(ctx context.Context, results, command string, names []string) error {
	l, chosen, err := load(command, names)
	if err != nil {
		return err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	r := &runner{
		layout:   l,
		results:  results,
		passes:   passes(filepath.Join(cache, "hcp", "passes")),
		force:    len(names) > 0,
		progress: newProgress(os.Stdout, clock.Real()),
	}
	return r.run(ctx, chosen)
}
