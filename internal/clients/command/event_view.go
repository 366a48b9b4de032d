package command

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// enough ends a stream that has given what was wanted.
var ErrEnough = errors.New("enough")

// StreamEnded tells an end that was asked for from one that was not.
func (a *App) StreamEnded(ctx context.Context, err error) error {
	switch {
	case err == nil || errors.Is(err, ErrEnough):
		return nil
	case ctx.Err() != nil:
		return &failure.Error{Code: failure.CodeInterrupted, Message: "the watch was interrupted; running jobs are not affected"}
	}
	return a.About("event", "", "watch").Failed(err)
}

// EventListing shows events of a history or a stream.
var EventListing = Listing[v1.Event]{
	Noun: "events",
	Name: func(e v1.Event) string { return string(e.ID) },
	Columns: []Column[v1.Event]{
		{Head: "TIME", Keep: true, Cell: func(_ *App, e v1.Event) string { return display.RFC3339(e.Time) }},
		{Head: "TYPE", Keep: true, Cell: func(_ *App, e v1.Event) string { return string(e.Type) }},
		{Head: "NAME", Cell: func(_ *App, e v1.Event) string { return e.Data.Name }},
		{Head: "WHAT", Cell: func(_ *App, e v1.Event) string { return EventText(e) }},
		{Head: "ACTOR", Cell: func(_ *App, e v1.Event) string { return e.Actor }},
		{Head: "SUBJECT", IsWide: true, Keep: true, Cell: func(_ *App, e v1.Event) string { return e.Subject }},
		{Head: "JOB", IsWide: true, Keep: true, Cell: func(_ *App, e v1.Event) string { return string(e.Job) }},
		{Head: "SEQ", IsWide: true, Right: true, Cell: func(_ *App, e v1.Event) string { return strconv.FormatInt(e.Seq, 10) }},
		{Head: "TRACE", IsWide: true, Keep: true, Cell: func(_ *App, e v1.Event) string { return e.TraceID }},
	},
}

// EventText is what changed, in a few words.
func EventText(e v1.Event) string {
	var parts []string
	d := e.Data
	if d.OldState != d.NewState {
		parts = append(parts, display.OrDash(string(d.OldState))+" -> "+display.OrDash(string(d.NewState)))
	}
	if d.NewHealth != "" {
		parts = append(parts, strings.TrimSuffix(string(d.OldHealth)+" -> "+string(d.NewHealth)+": "+d.Message, ": "))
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
	return cmp.Or(strings.Join(parts, ", "), d.Message, d.Reason)
}
