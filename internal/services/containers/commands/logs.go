package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

type logLine struct {
	Sequence int64  `json:"sequence"`
	Time     string `json:"time"`
	Replica  string `json:"replica"`
	Text     string `json:"text"`
}

type logs struct {
	Lines []logLine `json:"logs"`
}

func logsCommand(k command.Kind) *cobra.Command {
	cmd := &cobra.Command{
		Use: "logs " + display.Upper(k.Name), Short: "Show the last lines that the replicas have written",
		Args: k.App.WantArgs(1, 1, k.Noun),
		Long: "Show the last 1,000 lines of the replicas' standard output and standard error, also of replicas that have ended. " +
			"With --follow and -o json, each line is one JSON object.",
		Example: command.Examples(k.ExampleFor("Show the last lines", "logs"),
			k.ExampleFor("Follow new lines", "logs", "-f --tail 10")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
	}
	follows := cmd.Flags().BoolP("follow", "f", false, "keep printing new lines")
	tail := cmd.Flags().Uint("tail", 1000, "begin with at most this many lines")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		app, err := k.Get(cmd.Context(), args[0]) // Its ID outlasts a rename.
		if err != nil {
			return err
		}
		resources, err := k.Resources(args[0])
		if err != nil {
			return err
		}
		read := func(ctx context.Context) ([]logLine, error) {
			var got logs
			err := resources.Read(ctx, app.ID, "logs", &got)
			return got.Lines, err
		}
		lines, err := read(cmd.Context())
		if err != nil {
			return k.App.About(k.Name, args[0], "").Failed(err)
		}
		shown := append([]logLine{}, lines[len(lines)-int(min(*tail, uint(len(lines)))):]...)
		if k.App.IsDocument() && !*follows {
			return k.App.PrintDocument(logs{shown})
		}
		if err := printLines(k.App, shown); err != nil || !*follows {
			return err
		}
		if err := follow(cmd.Context(), k.App, lastSequence(lines), read); err != nil {
			return k.App.About(k.Name, args[0], "").Failed(err)
		}
		return nil
	}
	return cmd
}

func lastSequence(lines []logLine) int64 {
	if len(lines) == 0 {
		return 0
	}
	return lines[len(lines)-1].Sequence
}

// follow outlasts a restart of the server.
func follow(ctx context.Context, a *command.App, printed int64, read func(context.Context) ([]logLine, error)) error {
	for isCut := false; ; {
		a.Pause(ctx, time.Second)
		lines, err := read(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if refusal := hcp.AsError(err); err != nil && refusal.Code != hcp.CodeUnavailable && refusal.Code != hcp.CodeInternal {
			return err
		}
		if err != nil && !isCut {
			a.Warn("the server does not answer; still trying")
		}
		if isCut = err != nil; isCut {
			continue
		}
		if lastSequence(lines) < printed { // The server has lost its lines, and counts anew.
			printed = 0
		}
		for len(lines) > 0 && lines[0].Sequence <= printed {
			lines = lines[1:]
		}
		if len(lines) > 0 && lines[0].Sequence > printed+1 {
			a.Warn(fmt.Sprint(lines[0].Sequence-printed-1, " lines were written too fast to be shown"))
		}
		if err := printLines(a, lines); err != nil {
			return err
		}
		printed = max(printed, lastSequence(lines))
	}
}

func printLines(a *command.App, lines []logLine) (err error) {
	for _, l := range lines {
		if a.IsDocument() {
			err = json.NewEncoder(a.IO.Out).Encode(l)
		} else {
			_, err = fmt.Fprintln(a.IO.Out, display.Printable(l.Time), display.Printable(l.Replica), display.Printable(l.Text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
