package cli

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/buildinfo"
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
	environ := command.NewEnvironment(env)
	p := command.Program{
		Clock: clock.Real(),
		Term:  command.DetectTerminal(command.Streams(stdio), environ),
		Env:   environ,
		IO:    command.Streams(stdio),
		Kinds: kinds,
	}
	return execute(ctx, p, args)
}

func execute(ctx context.Context, p command.Program, args []string) int {
	p.IO.In = command.Interruptible{Context: ctx, Reader: p.IO.In}
	a := command.NewApp(p)
	a.Prescan(args)
	root := newRoot(a)
	root.SetArgs(args)
	root.SetIn(p.IO.In)
	root.SetOut(p.IO.Out)
	root.SetErr(p.IO.Err)
	if err := a.RefusePrivateKeys(root); err != nil {
		return a.Finish(ctx, err)
	}
	if path, ok := plugin(a, root, args); ok {
		return a.Finish(ctx, runPlugin(ctx, a, path, args[1:]))
	}
	return a.Finish(ctx, root.ExecuteContext(client.OnWarning(ctx, a.Warn)))
}

// buildVersion is set by the linker; without it the module's version is used.
var buildVersion = ""

// Version is the version of this program.
func Version() string { return buildinfo.Version(buildVersion) }
