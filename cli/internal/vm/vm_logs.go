package vm

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/guesttext"
)

const bootLogPollInterval = 2 * time.Second

func vmLogs(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "logs VM", Short: "Show the boot log of a VM", Args: a.WantArgs(1, 1, "VM"),
		Long: "Show the last 256 KiB that the guest wrote to its first serial port, without escape sequences. You need the permission to open its console.",
		Example: command.Examples(
			command.Example("Show the boot log", "vm logs web-1"),
			command.Example("Show the last 20 lines, then print new output until interrupted", "vm logs web-1 --tail 20 --follow")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	tail := cmd.Flags().Int("tail", 0, "show only this many lines from the end (default: all)")
	follow := cmd.Flags().BoolP("follow", "f", false, "keep printing new output until interrupted")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case *tail < 0:
			return failure.Usage("invalid_flag", "--tail must be 0 or greater")
		case *follow && !a.IsForPeople():
			return failure.Usage("invalid_flag", "--follow prints plain text, so it cannot be combined with -o %s", a.Global.Output)
		}
		ctx := cmd.Context()
		read, err := bootLogReader(ctx, a, args[0])
		if err != nil {
			return err
		}
		log, err := read()
		if err != nil {
			return a.About("vm", args[0], "get").Failed(err)
		}
		shown := log
		if a.Given("tail") {
			lines := slices.Collect(strings.Lines(log))
			shown = strings.Join(lines[max(len(lines)-*tail, 0):], "")
		}
		if a.IsDocument() || a.Global.Output == command.FormatJSONLines {
			return a.PrintDocument(v1.BootLog{Text: shown})
		}
		if err := a.Write([]byte(shown)); err != nil || !*follow {
			return err
		}
		return followBootLog(ctx, a, args[0], log, read)
	}
	return cmd
}

// bootLogReader reads the log by the VM's ID, so that it never continues with another VM of the same name.
func bootLogReader(ctx context.Context, a *command.App, name string) (func() (string, error), error) {
	vm, err := a.GetVM(ctx, name)
	if err != nil {
		return nil, err
	}
	p, err := a.ProjectFor(name)
	return func() (string, error) {
		log, err := p.BootLog(ctx, string(vm.ID))
		return guesttext.Clean(log.Text), err
	}, err
}

func followBootLog(ctx context.Context, a *command.App, name, seen string, read func() (string, error)) error {
	for {
		a.Pause(ctx, bootLogPollInterval)
		log, err := read()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && command.IsPassing(err):
			continue
		case err != nil:
			return a.About("vm", name, "get").Failed(err)
		}
		if _, err := a.IO.Out.Write([]byte(newOutput(seen, log))); command.IsBrokenPipe(err) {
			return nil
		} else if err != nil {
			return err
		}
		seen = log
	}
}

// newOutput returns what a log has gained. A full log loses its beginning as it grows, and one that does not overlap
// with the earlier text has started over.
func newOutput(earlier, log string) string {
	if rest, ok := strings.CutPrefix(log, earlier); ok {
		return rest
	}
	if _, rest, ok := strings.Cut(log, earlier[len(earlier)/2:]); ok {
		return rest
	}
	return log
}
