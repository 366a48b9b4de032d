package command

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// With --dry-run a command runs as ever, but its client marks each call that would change
// something (client.WithDryRun): the server judges it and does nothing. So a new command has
// its dry run without a line of its own. It asks for no consent, and waits for no job.

// AddDryRun gives the flag to every command that changes something at the server.
func (a *App) AddDryRun(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		a.AddDryRun(c)
	}
	if cmd.Flags().Lookup("idempotency-key") != nil {
		cmd.Flags().BoolVar(&a.IsDryRun, "dry-run", false, "validate the request and show the result without applying it")
	}
}

// tellDryRun ends what a dry run says, however it went.
func (a *App) tellDryRun() {
	if a.IsDryRun {
		a.Note("Dry run: no changes were made.")
	}
}

// noDryRun refuses honestly: a command that cannot be tried must not be done for it. It is
// nil when the server has no word about the command.
func (a *App) noDryRun(path []string) *failure.Error {
	d, err := ReadAPIDocument()
	if err != nil {
		return nil
	}
	command := strings.Join(path, " ")
	for _, op := range d.Operations(command) {
		if op.NoDryRun != "" {
			return &failure.Error{Code: hcp.CodeFeatureNotSupported, Reason: "no_dry_run",
				Message: command + " does not support --dry-run: " + op.NoDryRun + "; nothing was done",
				Hint:    "use hcpctl explain to see the request that it sends", Try: "hcpctl explain " + command}
		}
	}
	return nil
}

// TriedListing shows the job that a command would have made.
var TriedListing = Listing[Mutation]{
	Noun: "jobs", Name: func(m Mutation) string { return m.name() },
	Columns: []Column[Mutation]{
		{Head: "NAME", Keep: true, Cell: func(_ *App, m Mutation) string { return m.name() }},
		{Head: "WOULD", Keep: true, Cell: func(_ *App, m Mutation) string { return string(m.Job.Kind) }},
		{Head: "STEPS", Cell: func(_ *App, m Mutation) string {
			steps := make([]string, len(m.Job.Steps))
			for i, s := range m.Job.Steps {
				steps[i] = s.Name
			}
			return strings.Join(steps, ", ")
		}},
	},
}
