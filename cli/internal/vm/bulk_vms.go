package vm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var bulkListing = command.Listing[v1.Bulk]{
	Noun: "bulks", Name: func(b v1.Bulk) string { return string(b.ID) },
	Columns: []command.Column[v1.Bulk]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, b v1.Bulk) string { return string(b.ID) }},
		{Head: "VERB", Cell: func(_ *command.App, b v1.Bulk) string { return string(b.Verb) }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, b v1.Bulk) string { return string(b.State) }},
		{Head: "SUCCEEDED", Right: true, Cell: func(_ *command.App, b v1.Bulk) string { return fmt.Sprintf("%d of %d", b.Succeeded, b.Total) }},
		{Head: "FAILED", Right: true, Cell: func(_ *command.App, b v1.Bulk) string { return fmt.Sprint(b.Failed) }},
		{Head: "AGE", Cell: func(a *command.App, b v1.Bulk) string { return a.When(b.CreatedAt) }},
	},
}

var bulkItemListing = command.Listing[v1.BulkItem]{
	Noun: "VMs", Name: func(i v1.BulkItem) string { return i.Name },
	Columns: []command.Column[v1.BulkItem]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, i v1.BulkItem) string { return i.Name }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, i v1.BulkItem) string { return string(i.State) }},
		{Head: "JOB", Cell: func(_ *command.App, i v1.BulkItem) string { return string(i.JobID) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, i v1.BulkItem) string { return string(i.VM) }},
	},
}

// mutateBulk sends one call about many VMs and waits for all jobs that came of it.
func mutateBulk(
	ctx context.Context, a *command.App, verb string, w *command.WaitFlags,
	send func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error),
) error {
	if err := w.Check(); err != nil {
		return err
	}
	p, err := a.Project()
	if err != nil {
		return err
	}
	key := w.Key
	if key == "" {
		key = uuid.NewString()
	}
	began := a.Clock.Now()
	b, err := send(ctx, p, client.WithKey(key))
	for command.IsLimited(err) && a.Clock.Now().Sub(began) < command.Patience { // The project's earlier bulk requests go first.
		a.AwaitRetryAfter(ctx, err)
		b, err = send(ctx, p, client.WithKey(key))
	}
	if err != nil {
		return a.About("vm", "", verb).WithKey(key).Failed(err)
	}
	if a.IsDryRun {
		return showTriedBulk(a, b)
	}
	if w.NoWait {
		if err := command.ShowOne(a, bulkListing, b); err != nil {
			return err
		}
		return bulkFailure(a, b)
	}
	return followBulk(ctx, a, w, p, string(b.ID))
}

func followBulk(ctx context.Context, a *command.App, w *command.WaitFlags, p *client.Project, id string) error {
	var b v1.Bulk
	show := a.NewProgress(w.Progress)
	_, err := a.Follow(ctx, w, show, hcp.JobID(id), func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		var err error
		b, err = p.WaitBulkOnce(ctx, id, d)
		return bulkAsJob(b), err
	})
	show.Close()
	if err != nil {
		f := a.About("bulk", id, "").Failed(err)
		if f.Job != "" {
			f.Job, f.Try = "", a.CommandLine("bulk", "wait", id)
		}
		if f.Code == failure.CodeInterrupted {
			f.Message = "the jobs are still running: " + f.Try
		}
		return f
	}
	return showBulk(a, b)
}

// bulkAsJob is what the line of progress shows.
func bulkAsJob(b v1.Bulk) hcp.JobView {
	j := hcp.JobView{ID: hcp.JobID(b.ID), Kind: hcp.JobKind(b.Verb), State: hcp.JobRunning, CreatedAt: b.CreatedAt,
		Target: hcp.JobTarget{Name: fmt.Sprintf("%d of %d VMs", b.Succeeded+b.Failed, b.Total)}}
	if b.Total > 0 {
		j.Progress = (b.Succeeded + b.Failed) * 100 / b.Total
	}
	switch b.State {
	case hcp.BulkSucceeded:
		j.State = hcp.JobSucceeded
	case hcp.BulkFailed, hcp.BulkPartial:
		j.State = hcp.JobFailed
	}
	return j
}

// showBulk prints the items that went well, and fails with the others.
func showBulk(a *command.App, b v1.Bulk) error {
	var good []v1.BulkItem
	for _, it := range b.Items {
		if isFinal, isGood := it.State.Outcome(); isGood || !isFinal {
			good = append(good, it)
		}
	}
	return command.ShowPartial(a, bulkItemListing, good, max(b.Total, 2), bulkFailure(a, b))
}

// bulkFailure is what the items that failed mean for the command; nil when none did.
func bulkFailure(a *command.App, b v1.Bulk) error {
	names, failures := make([]string, len(b.Items)), make([]*failure.Error, len(b.Items))
	for i, it := range b.Items {
		names[i] = it.Name
		if isFinal, isGood := it.State.Outcome(); !isFinal || isGood {
			continue
		}
		f := &failure.Error{Code: hcp.CodeCancelled, Message: "the job ended in state " + string(it.State), Job: it.JobID, Answered: true}
		if it.State == hcp.BulkItemNotAsked {
			f.Code, f.Message = hcp.CodeUnavailable, "the request was interrupted before this VM was processed"
		}
		if e := it.Error; e != nil {
			f.Code, f.Reason, f.Message, f.Hint, f.Details = e.Code, e.Reason, e.Message, e.Hint, e.Details
		}
		f.Message = a.About("vm", it.Name, hcp.JobKind(b.Verb).Word()).What() + f.Message
		switch {
		case it.State == hcp.BulkItemState(hcp.JobNeedsAttention):
			f.Exit = hcp.ExitNeedsAttention
		case it.JobID != "":
			f.Exit = hcp.ExitJobFailed
		}
		failures[i] = f
	}
	err := command.JoinFailures(names, failures)
	if f, is := errors.AsType[*failure.Error](err); is && b.Verb != hcp.VerbCreate && !a.IsDryRun {
		words := []string{"vm", hcp.JobKind(b.Verb).Word(), "--retry-failed", string(b.ID)}
		for _, how := range []string{"force", "timeout", "now", "delete-volumes", "yes"} {
			if a.Given(how) {
				words = append(words, strings.TrimSuffix("--"+how+"="+a.FlagSet.Lookup(how).Value.String(), "=true"))
			}
		}
		f.Try = a.CommandLine(words...)
	}
	return err
}

func BulkCommands(a *command.App) *cobra.Command {
	return a.Group("bulk", "Manage bulk operations on VMs", bulkGet(a), bulkExplain(a), bulkWait(a), bulkCancel(a))
}

func bulkGet(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "get BULK", Short: "Show the result of a bulk operation for each VM", Args: a.WantArgs(1, 1, "bulk"),
		Example: command.Examples(command.Example("Show the result for each VM", "bulk get blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print JSON, including errors", "bulk get blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.Project()
			if err != nil {
				return err
			}
			b, err := p.GetBulk(cmd.Context(), args[0])
			if err != nil {
				return a.About("bulk", args[0], "get").Failed(err)
			}
			if !a.IsForPeople() {
				return command.ShowOne(a, bulkListing, b)
			}
			a.Note("%s is %s: %d of %d succeeded, %d failed.", b.Verb, b.State, b.Succeeded, b.Total, b.Failed)
			return command.ShowMany(a, bulkItemListing, b.Items)
		},
	}
}

func bulkExplain(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "explain BULK", Short: "Explain which VM a bulk operation is waiting for, or why one failed", Args: a.WantArgs(1, 1, "bulk"),
		Example: command.Examples(command.Example("Find out what it is waiting for", "bulk explain blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the result as JSON", "bulk explain blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.Project()
			if err != nil {
				return err
			}
			e, err := p.ExplainBulk(cmd.Context(), args[0])
			if err != nil {
				return a.ExplainFailed("bulk", args[0], err)
			}
			return command.ShowExplanation(a, e)
		},
	}
}

func bulkWait(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait BULK", Short: "Wait for all jobs of a bulk operation to finish", Args: a.WantArgs(1, 1, "bulk"),
		Example: command.Examples(command.Example("Wait, then show the result for each VM", "bulk wait blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Wait for at most one minute", "bulk wait blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --wait-timeout 1m")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	w := &command.WaitFlags{}
	a.AddWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		p, err := a.Project()
		if err != nil {
			return err
		}
		return followBulk(cmd.Context(), a, w, p, args[0])
	}
	return cmd
}

func bulkCancel(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel BULK", Short: "Cancel the unfinished jobs of a bulk operation", Args: a.WantArgs(1, 1, "bulk"),
		Example: command.Examples(
			command.Example("Cancel each unfinished job at its next safe point", "bulk cancel blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the result as JSON", "bulk cancel blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		b, err := p.CancelBulk(cmd.Context(), args[0], client.WithKey(key))
		return command.Changed(a, "bulk", args[0], "cancel", key, bulkListing, b, err)
	}
	return cmd
}

// showTriedBulk says of each VM what the server would do, and fails with those it refuses.
func showTriedBulk(a *command.App, b v1.Bulk) error {
	l := command.Listing[v1.BulkItem]{Noun: "VMs", Name: func(i v1.BulkItem) string { return i.Name }, Columns: []command.Column[v1.BulkItem]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, i v1.BulkItem) string { return i.Name }},
		{Head: "WOULD", Keep: true, Cell: func(_ *command.App, i v1.BulkItem) string {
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
	return command.ShowPartial(a, l, good, max(b.Total, 2), bulkFailure(a, b))
}
