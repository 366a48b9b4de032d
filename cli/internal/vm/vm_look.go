package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// eventListing shows events of a history or a stream.
var eventListing = listing[v1.Event]{
	noun: "events",
	name: func(e v1.Event) string { return string(e.ID) },
	columns: []column[v1.Event]{
		{head: "TIME", keep: true, cell: func(_ *app, e v1.Event) string { return rfc3339(e.Time) }},
		{head: "TYPE", keep: true, cell: func(_ *app, e v1.Event) string { return string(e.Type) }},
		{head: "NAME", cell: func(_ *app, e v1.Event) string { return e.Data.Name }},
		{head: "WHAT", cell: func(_ *app, e v1.Event) string { return eventText(e) }},
		{head: "ACTOR", cell: func(_ *app, e v1.Event) string { return e.Actor }},
		{head: "SUBJECT", isWide: true, keep: true, cell: func(_ *app, e v1.Event) string { return e.Subject }},
		{head: "JOB", isWide: true, keep: true, cell: func(_ *app, e v1.Event) string { return string(e.Job) }},
		{head: "SEQ", isWide: true, right: true, cell: func(_ *app, e v1.Event) string { return strconv.FormatInt(e.Seq, 10) }},
		{head: "TRACE", isWide: true, keep: true, cell: func(_ *app, e v1.Event) string { return e.TraceID }},
	},
}

// eventText is what changed, in a few words.
func eventText(e v1.Event) string {
	var parts []string
	d := e.Data
	if d.OldState != d.NewState {
		parts = append(parts, orDash(string(d.OldState))+" -> "+orDash(string(d.NewState)))
	}
	if d.JobKind != "" {
		parts = append(parts, strings.TrimSpace(string(d.JobKind)+" "+string(d.JobState)))
	}
	if d.Step != "" {
		parts = append(parts, "step "+d.Step)
	}
	if d.Drift != nil {
		parts = append(parts, d.Drift.Field+": desired "+d.Drift.Desired+", observed "+d.Drift.Observed)
	}
	if d.Code != "" {
		parts = append(parts, string(d.Code))
	}
	return strings.Join(parts, ", ")
}

func (a *app) vmHistory() *cobra.Command {
	cmd := &cobra.Command{
		Use: "history VM", Short: "List a VM's events, newest first", Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"List the last 50 events", "vm history web-1"}, example{"List all events as JSON Lines", "vm history web-1 --limit 0 -o jsonl"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		events, err := a.vmEvents(cmd.Context(), args[0], nil, *limit)
		if err != nil {
			return err
		}
		return showMany(a, eventListing, events)
	}
	return cmd
}
