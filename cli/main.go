package cli

import (
	"context"
	"io"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Stdio are the three streams of the process.
type Stdio struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer
}

// Main runs one command and returns the exit code. args are without the program
// name, env as os.Environ gives it. The end of ctx is an interrupt: whoever
// waits for a job detaches from it, the job goes on.
func Main(ctx context.Context, args, env []string, stdio Stdio) int {
	return MainWithKinds(ctx, nil, args, env, stdio)
}

// MainWithKinds is Main with commands for these kinds of resources. If kinds is nil, they are v1.Kinds.
func MainWithKinds(ctx context.Context, kinds []v1.Kind, args, env []string, stdio Stdio) int {
	environ := newEnvironment(env)
	p := program{clock: clock.Real(), term: detectTerminal(stdio, environ), env: environ, io: stdio, kinds: kinds}
	return p.run(ctx, args)
}

// program is what a run gets from its process; tests make their own.
type program struct {
	clock clock.Clock
	term  terminal
	env   environment
	io    Stdio
	kinds []v1.Kind // nil: v1.Kinds()
}

func (p program) run(ctx context.Context, args []string) int {
	p.io.In = interruptible{ctx, p.io.In}
	a := newApp(p)
	a.prescan(args)
	root := a.root()
	a.tree = root
	root.SetArgs(args)
	root.SetIn(p.io.In)
	root.SetOut(p.io.Out)
	root.SetErr(p.io.Err)
	if err := a.refusePrivateKeys(root); err != nil {
		return a.finish(ctx, err)
	}
	if path, ok := a.plugin(root, args); ok {
		return a.finish(ctx, a.runPlugin(ctx, path, args[1:]))
	}
	return a.finish(ctx, root.ExecuteContext(ctx))
}
