package cli

import (
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// With --dry-run a command runs as ever, but its client marks each call that would change
// something (client.WithDryRun): the server judges it and does nothing. So a new command has
// its dry run without a line of its own. It asks for no consent, and waits for no job.

// addDryRun gives the flag to every command that changes something at the server.
func (a *app) addDryRun(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		a.addDryRun(c)
	}
	if cmd.Flags().Lookup("idempotency-key") != nil {
		cmd.Flags().BoolVar(&a.isDryRun, "dry-run", false, "validate the request and show the result without applying it")
	}
}

// tellDryRun ends what a dry run says, however it went.
func (a *app) tellDryRun() {
	if a.isDryRun {
		a.note("Dry run: no changes were made.")
	}
}

// noDryRun refuses honestly: a command that cannot be tried must not be done for it. It is
// nil when the server has no word about the command.
func (a *app) noDryRun(path []string) *failure {
	d, err := readAPIDocument()
	if err != nil {
		return nil
	}
	command := strings.Join(path, " ")
	for _, op := range d.operations(command) {
		if op.NoDryRun != "" {
			return &failure{Code: hcp.CodeFeatureNotSupported, Reason: "no_dry_run", Message: command + " does not support --dry-run: " + op.NoDryRun + "; nothing was done",
				Hint: "use hcpctl explain to see the request that it sends", Try: "hcpctl explain " + command}
		}
	}
	return nil
}

// triedListing shows the job that a command would have made.
var triedListing = listing[mutation]{
	noun: "jobs", name: func(m mutation) string { return m.name() },
	columns: []column[mutation]{
		{head: "NAME", keep: true, cell: func(_ *app, m mutation) string { return m.name() }},
		{head: "WOULD", keep: true, cell: func(_ *app, m mutation) string { return string(m.Job.Kind) }},
		{head: "STEPS", cell: func(_ *app, m mutation) string {
			steps := make([]string, len(m.Job.Steps))
			for i, s := range m.Job.Steps {
				steps[i] = s.Name
			}
			return strings.Join(steps, ", ")
		}},
	},
}

// showTriedBulk says of each VM what the server would do, and fails with those it refuses.
func (a *app) showTriedBulk(b v1.Bulk) error {
	l := listing[v1.BulkItem]{noun: "VMs", name: func(i v1.BulkItem) string { return i.Name }, columns: []column[v1.BulkItem]{
		{head: "NAME", keep: true, cell: func(_ *app, i v1.BulkItem) string { return i.Name }},
		{head: "WOULD", keep: true, cell: func(_ *app, i v1.BulkItem) string {
			if i.State == hcp.BulkItemUnchanged {
				return "stay unchanged"
			}
			return string(b.Verb)
		}},
	}}
	var good []v1.BulkItem
	for _, it := range b.Items {
		if it.State != hcp.BulkItemRefused {
			good = append(good, it)
		}
	}
	return showPartial(a, l, good, max(b.Total, 2), a.bulkFailure(b))
}
