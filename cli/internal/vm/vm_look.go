package vm

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/internal/event"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmHistory(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "history VM", Short: "List a VM's events, newest first", Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("List the last 50 events", "vm history web-1"),
			command.Example("List all events as JSON Lines", "vm history web-1 --limit 0 -o jsonl")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		events, err := event.VMEvents(cmd.Context(), a, args[0], nil, *limit)
		if err != nil {
			return err
		}
		return command.ShowMany(a, command.EventListing, events)
	}
	return cmd
}

func vmExplain(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "explain VM", Short: "Explain a VM's current state and suggest next steps", Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("Find out what it is waiting for", "vm explain web-1"),
			command.Example("Print the result as JSON", "vm explain web-1 -o json")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.ExplanationOf(cmd.Context(), "vm", args[0])
			if err != nil {
				return err
			}
			return command.ShowExplanation(a, e)
		},
	}
}
