package cli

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
)

var bulkListing = listing[v1.Bulk]{
	noun: "bulks", name: func(b v1.Bulk) string { return string(b.ID) },
	columns: []column[v1.Bulk]{
		{head: "ID", keep: true, cell: func(_ *app, b v1.Bulk) string { return string(b.ID) }},
		{head: "VERB", cell: func(_ *app, b v1.Bulk) string { return string(b.Verb) }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, b v1.Bulk) string { return string(b.State) }},
		{head: "SUCCEEDED", right: true, cell: func(_ *app, b v1.Bulk) string { return fmt.Sprintf("%d of %d", b.Succeeded, b.Total) }},
		{head: "FAILED", right: true, cell: func(_ *app, b v1.Bulk) string { return fmt.Sprint(b.Failed) }},
		{head: "AGE", cell: func(a *app, b v1.Bulk) string { return a.when(b.CreatedAt) }},
	},
}

var bulkItemListing = listing[v1.BulkItem]{
	noun: "VMs", name: func(i v1.BulkItem) string { return i.Name },
	columns: []column[v1.BulkItem]{
		{head: "NAME", keep: true, cell: func(_ *app, i v1.BulkItem) string { return i.Name }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, i v1.BulkItem) string { return string(i.State) }},
		{head: "JOB", cell: func(_ *app, i v1.BulkItem) string { return string(i.JobID) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, i v1.BulkItem) string { return string(i.VM) }},
	},
}

// mutateBulk sends one call about many VMs and waits for all jobs that came of it.
func (a *app) mutateBulk(ctx context.Context, verb string, w *waitFlags, send func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error)) error {
	if err := w.check(); err != nil {
		return err
	}
	p, err := a.project()
	if err != nil {
		return err
	}
	key := w.key
	if key == "" {
		key = uuid.NewString()
	}
	began := a.clock.Now()
	b, err := send(ctx, p, client.WithKey(key))
	for isLimited(err) && a.clock.Now().Sub(began) < patience { // The project's earlier bulk requests go first.
		a.awaitRetryAfter(ctx, err)
		b, err = send(ctx, p, client.WithKey(key))
	}
	if err != nil {
		return a.about("vm", "", verb).withKey(key).failed(err)
	}
	if a.isDryRun {
		return a.showTriedBulk(b)
	}
	if w.noWait {
		if err := showOne(a, bulkListing, b); err != nil {
			return err
		}
		return a.bulkFailure(b)
	}
	return a.followBulk(ctx, w, p, string(b.ID))
}

func (a *app) followBulk(ctx context.Context, w *waitFlags, p *client.Project, id string) error {
	var b v1.Bulk
	show := a.newProgress(w.progress)
	_, err := a.follow(ctx, w, show, hcp.JobID(id), func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		var err error
		b, err = p.WaitBulkOnce(ctx, id, d)
		return bulkAsJob(b), err
	})
	show.close()
	if err != nil {
		f := a.about("bulk", id, "").failed(err)
		if f.Job != "" {
			f.Job, f.Try = "", a.commandLine("bulk", "wait", id)
		}
		if f.Code == codeInterrupted {
			f.Message = "the jobs are still running: " + f.Try
		}
		return f
	}
	return a.showBulk(b)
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
func (a *app) showBulk(b v1.Bulk) error {
	var good []v1.BulkItem
	for _, it := range b.Items {
		if isFinal, isGood := it.State.Outcome(); isGood || !isFinal {
			good = append(good, it)
		}
	}
	return showPartial(a, bulkItemListing, good, max(b.Total, 2), a.bulkFailure(b))
}

// bulkFailure is what the items that failed mean for the command; nil when none did.
func (a *app) bulkFailure(b v1.Bulk) error {
	names, failures := make([]string, len(b.Items)), make([]*failure, len(b.Items))
	for i, it := range b.Items {
		names[i] = it.Name
		if isFinal, isGood := it.State.Outcome(); !isFinal || isGood {
			continue
		}
		f := &failure{Code: hcp.CodeCancelled, Message: "the job ended in state " + string(it.State), Job: it.JobID, answered: true}
		if it.State == hcp.BulkItemNotAsked {
			f.Code, f.Message = hcp.CodeUnavailable, "the request was interrupted before this VM was processed"
		}
		if e := it.Error; e != nil {
			f.Code, f.Reason, f.Message, f.Hint, f.Details = e.Code, e.Reason, e.Message, e.Hint, e.Details
		}
		f.Message = a.about("vm", it.Name, hcp.JobKind(b.Verb).Word()).what() + f.Message
		switch {
		case it.State == hcp.BulkItemState(hcp.JobNeedsAttention):
			f.Exit = hcp.ExitNeedsAttention
		case it.JobID != "":
			f.Exit = hcp.ExitJobFailed
		}
		failures[i] = f
	}
	err := joinFailures(names, failures)
	if f, is := errors.AsType[*failure](err); is && b.Verb != hcp.VerbCreate && !a.isDryRun {
		words := []string{"vm", hcp.JobKind(b.Verb).Word(), "--retry-failed", string(b.ID)}
		for _, how := range []string{"force", "timeout", "now", "delete-volumes", "yes"} {
			if a.given(how) {
				words = append(words, strings.TrimSuffix("--"+how+"="+a.flagSet.Lookup(how).Value.String(), "=true"))
			}
		}
		f.Try = a.commandLine(words...)
	}
	return err
}

func (a *app) bulkCommands() *cobra.Command {
	return a.group("bulk", "Manage bulk operations on VMs", a.bulkGet(), a.bulkExplain(), a.bulkWait(), a.bulkCancel())
}

func (a *app) bulkGet() *cobra.Command {
	return &cobra.Command{
		Use: "get BULK", Short: "Show the result of a bulk operation for each VM", Args: a.wantArgs(1, 1, "bulk"),
		Example:           examples(example{"Show the result for each VM", "bulk get blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}, example{"Print JSON, including errors", "bulk get blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.project()
			if err != nil {
				return err
			}
			b, err := p.GetBulk(cmd.Context(), args[0])
			if err != nil {
				return a.about("bulk", args[0], "get").failed(err)
			}
			if !a.isForPeople() {
				return showOne(a, bulkListing, b)
			}
			a.note("%s is %s: %d of %d succeeded, %d failed.", b.Verb, b.State, b.Succeeded, b.Total, b.Failed)
			return showMany(a, bulkItemListing, b.Items)
		},
	}
}

func (a *app) bulkExplain() *cobra.Command {
	return &cobra.Command{
		Use: "explain BULK", Short: "Explain which VM a bulk operation is waiting for, or why one failed", Args: a.wantArgs(1, 1, "bulk"),
		Example: examples(example{"Find out what it is waiting for", "bulk explain blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the result as JSON", "bulk explain blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.project()
			if err != nil {
				return err
			}
			e, err := p.ExplainBulk(cmd.Context(), args[0])
			if err != nil {
				return a.explainFailed("bulk", args[0], err)
			}
			return showExplanation(a, e)
		},
	}
}

func (a *app) bulkWait() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait BULK", Short: "Wait for all jobs of a bulk operation to finish", Args: a.wantArgs(1, 1, "bulk"),
		Example: examples(example{"Wait, then show the result for each VM", "bulk wait blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Wait for at most one minute", "bulk wait blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --wait-timeout 1m"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	w := &waitFlags{}
	a.addWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		p, err := a.project()
		if err != nil {
			return err
		}
		return a.followBulk(cmd.Context(), w, p, args[0])
	}
	return cmd
}

func (a *app) bulkCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel BULK", Short: "Cancel the unfinished jobs of a bulk operation", Args: a.wantArgs(1, 1, "bulk"),
		Example: examples(example{"Cancel each unfinished job at its next safe point", "bulk cancel blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the result as JSON", "bulk cancel blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.project()
		if err != nil {
			return err
		}
		key := a.key(flag)
		b, err := p.CancelBulk(cmd.Context(), args[0], client.WithKey(key))
		return changed(a, "bulk", args[0], "cancel", key, bulkListing, b, err)
	}
	return cmd
}
