package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/internal/vm"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// thingListing shows things of any kind by what they have in common.
var thingListing = command.Listing[thing]{
	Noun: "resources", Name: func(t thing) string { return t.name() },
	Columns: []command.Column[thing]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, t thing) string { return t.name() }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, t thing) string { return t.field("state") }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, t thing) string { return t.field("id") }},
	},
}

// thing is an answer of the API that is looked at by the names of its fields.
type thing struct{ json.RawMessage }

// field is the value below a path such as flavor.name; "" when there is none.
func (t thing) field(path string) string {
	var at any
	decoder := json.NewDecoder(bytes.NewReader(t.RawMessage))
	decoder.UseNumber() // A float64 would be printed with an exponent, and never equal what was asked for.
	if decoder.Decode(&at) != nil {
		return ""
	}
	for part := range strings.SplitSeq(path, ".") {
		m, _ := at.(map[string]any)
		at = m[part]
	}
	if at == nil {
		return ""
	}
	return fmt.Sprint(at)
}

func (t thing) name() string {
	if name := t.field("name"); name != "" {
		return name
	}
	return t.field("id")
}

func WaitCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait KIND/NAME...", Short: "Wait for resources to meet a condition", Args: a.WantArgs(1, -1, "resource, as kind/name"),
		Long: "Wait until each resource is in one of the given states, has a given field value (--for maintenance=false), or is deleted (--for deleted). The command fails " +
			"immediately if the condition can no longer be met, for example because a job failed or a VM is in the error state.",
		Example: command.Examples(command.Example("Wait until a VM is running or stopped", "wait vm/web-1 --for state=running,stopped"),
			command.Example("Wait for a VM that has not been created yet", "wait vm/web-1 --for state=running --allow-missing --wait-timeout 5m"),
			command.Example("Wait until a job has succeeded and an image is active",
				"wait job/job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 image/debian-13 --for state=succeeded,active")),
		ValidArgsFunction: completeThings(a),
	}
	want := cmd.Flags().String("for", "", "condition: state=STATE[,STATE], FIELD=VALUE[,VALUE], deleted, or address for a VM "+
		"(default: running for a VM, succeeded for a job, attached or detached for a volume, active for a registered kind)")
	timeout := cmd.Flags().Duration("wait-timeout", 10*time.Minute, "maximum time to wait")
	allowMissing := cmd.Flags().Bool("allow-missing", false, "wait for resources that do not exist yet")
	a.CompleteFlag(cmd, "for", command.WaitWords)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *timeout <= 0 {
			return failure.Usage("invalid_flag", "--wait-timeout must be greater than 0")
		}
		d, err := a.APIDocument()
		if err != nil {
			return err
		}
		if _, err := a.SignedIn(); err != nil {
			return err
		}
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, ref string) (thing, error) {
			return waitThing(ctx, a, d, ref, *want, *timeout, *allowMissing)
		})
		return command.ShowPartial(a, thingListing, items, len(args), err)
	}
	return cmd
}

func waitThing(
	ctx context.Context, a *command.App, d *command.APIDocument, ref, want string, timeout time.Duration, allowMissing bool,
) (thing, error) {
	kind, name, ok := strings.Cut(ref, "/")
	if k, isKind := a.KindOfRef(ref); isKind {
		kind, name, ok = k.Name, ref, true
	}
	if !ok || name == "" {
		return thing{}, failure.Usage("invalid_argument", "the resource must be kind/name, for example vm/web-1, not %q", ref)
	}
	_, isKind := a.Kind(kind)
	ready := a.Additions(kind).ReadyStates
	if len(ready) == 0 && isKind {
		ready = []string{string(hcp.ResourceActive)}
	}
	if want == "" && len(ready) > 0 {
		want = "state=" + strings.Join(ready, ",")
	} else if want == "" {
		if want = "state=running"; kind == "job" || kind == "bulk" {
			want = "state=succeeded"
		}
	}
	if kind == "vm" { // of a VM more is known: what it can still become
		condition, err := vm.ParseCondition(want)
		if err != nil {
			return thing{}, err
		}
		v, err := vm.Wait(ctx, a, name, condition, timeout, allowMissing)
		if err != nil {
			return thing{}, err
		}
		b, err := json.Marshal(v)
		return thing{b}, err
	}
	path, err := pathOf(a, d, kind, name)
	if err != nil {
		return thing{}, err
	}
	w := thingWaiter{a: a, kind: kind, name: name, path: path, want: want, allowMissing: allowMissing, isRegistered: len(ready) > 0}
	return w.wait(ctx, timeout)
}

// pathOf is where one thing of the kind is read.
func pathOf(a *command.App, d *command.APIDocument, kind, name string) (string, error) {
	t, err := a.SignedIn()
	if err != nil {
		return "", err
	}
	ops := slices.DeleteFunc(d.Operations(kind+" get"), func(op *command.APIOperation) bool {
		return strings.Count(strings.Replace(op.Path, "{project}", "", 1), "{") > 1 // It also needs the name of a parent.
	})
	if len(ops) == 0 {
		return "", nothingToExplain(a, kind, Nouns(d))
	}
	op := ops[0]
	if t.IsOps() {
		op = ops[len(ops)-1]
	}
	path := op.Path
	if strings.Contains(path, "{project}") {
		if t, err = a.InProject(); err != nil {
			return "", err
		}
		path = strings.Replace(path, "{project}", url.PathEscape(a.ProjectOf(t, name)), 1)
	}
	before, _, _ := strings.Cut(path, "{")
	return before + url.PathEscape(name), nil
}

// thingWaiter looks at one thing again and again.
type thingWaiter struct {
	a                      *command.App
	kind, name, path, want string
	allowMissing           bool
	isRegistered           bool // The kind is a registered one.
	last                   thing
}

func (w *thingWaiter) wait(ctx context.Context, timeout time.Duration) (thing, error) {
	field, values, _ := strings.Cut(w.want, "=")
	if values == "" && w.want != "deleted" {
		return thing{}, failure.Usage("invalid_flag", "--for must be state=STATE[,STATE], FIELD=VALUE or deleted, not %q", w.want)
	}
	t, err := w.a.SignedIn()
	if err != nil {
		return thing{}, err
	}
	c, err := w.a.Connect(t)
	if err != nil {
		return thing{}, err
	}
	timed, cancel := context.WithCancelCause(ctx)
	stop := w.a.Clock.AfterFunc(timeout, func() { cancel(command.ErrWaitTimedOut) })
	defer func() { stop(); cancel(nil) }()
	for {
		done, err := w.look(timed, c, field, strings.Split(values, ","))
		switch {
		case ctx.Err() != nil:
			return w.last, &failure.Error{Code: failure.CodeInterrupted, Message: "interrupted while waiting for " + w.name}
		case errors.Is(context.Cause(timed), command.ErrWaitTimedOut):
			return w.last, &failure.Error{Code: failure.CodeWaitTimeout,
				Message: fmt.Sprintf("timed out after %s waiting for %s %s to meet the condition %s; %s", timeout, w.kind, w.name, w.want,
					w.present(field)),
				Hint: "increase --wait-timeout"}
		case err != nil || done:
			return w.last, err
		}
		w.a.Pause(timed, vm.LookEvery)
	}
}

func (w *thingWaiter) present(field string) string {
	if w.last.RawMessage == nil {
		return "it does not exist"
	}
	return "its " + field + " is " + display.OrDash(w.last.field(field))
}

// ended are states that nothing leaves by itself.
var ended = []string{string(hcp.JobSucceeded), string(hcp.JobFailed), string(hcp.JobCancelled), string(hcp.JobNeedsAttention), string(hcp.BulkPartial)}

func (w *thingWaiter) look(ctx context.Context, c *client.Client, field string, values []string) (done bool, err error) {
	body, _, err := c.Raw(ctx, w.path)
	switch {
	case err == nil:
		w.last = thing{body}
	case command.IsMissing(err) && w.want == "deleted" && (w.allowMissing || w.last.RawMessage != nil):
		return true, nil
	case command.IsMissing(err) && w.allowMissing && w.last.RawMessage == nil, command.IsPassing(err):
		w.a.AwaitRetryAfter(ctx, err)
		return false, nil
	default:
		f := w.a.About(w.kind, w.name, "").Failed(err)
		if command.IsMissing(err) {
			f.Message += "; use --allow-missing to wait for it to be created, or to treat it as deleted"
		}
		return false, f
	}
	now := w.last.field(field)
	if slices.Contains(values, now) {
		return true, nil
	}
	if (w.kind == "job" || w.kind == "bulk") && field == "state" && slices.Contains(ended, now) {
		return false, &failure.Error{Code: hcp.CodeConflict, Reason: "ended_otherwise", Exit: hcp.ExitJobFailed,
			Details: map[string]any{"state": now},
			Message: fmt.Sprintf("%s %s ended in state %s, so the condition %s cannot be met", w.kind, w.name, now, w.want),
			Try:     look(w.a, w.kind, w.name)}
	}
	isStuck := w.isRegistered && w.last.field("state") == string(hcp.ResourceError) && w.last.field("activity") == ""
	if isStuck && (w.want != "deleted" || strings.HasSuffix(w.last.field("last_job.kind"), ".delete")) {
		return false, &failure.Error{Code: hcp.CodeConflict, Reason: "wrong_lifecycle", Exit: hcp.ExitJobFailed,
			Details: map[string]any{"state": hcp.ResourceError},
			Message: fmt.Sprintf("%s is in the error state, so the condition %s cannot be met", w.name, w.want),
			Try:     explainOrLook(w.a, w.kind, w.name)}
	}
	return false, nil
}

func explainOrLook(a *command.App, kind, name string) string {
	if a.IsCommand(kind, "explain") {
		return a.CommandLine(kind, "explain", name)
	}
	return look(a, kind, name)
}

// look is the command that shows most of a thing.
func look(a *command.App, kind, name string) string {
	if a.IsCommand(kind, "describe") {
		return a.CommandLine(kind, "describe", name)
	}
	return a.CommandLine(kind, "get", name)
}

// completeThings offers kinds, then the names of one, which its get completes.
func completeThings(a *command.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		kind, start, hasKind := strings.Cut(prefix, "/")
		if !hasKind {
			d, err := a.APIDocument()
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			var kinds []string
			for _, noun := range Nouns(d) {
				if strings.HasPrefix(noun, prefix) && len(d.Operations(noun+" get")) > 0 {
					kinds = append(kinds, noun+"/")
				}
			}
			return kinds, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
		}
		get, rest, err := cmd.Root().Find([]string{kind, "get"})
		if err != nil || len(rest) > 0 || get.ValidArgsFunction == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		get.SetContext(cmd.Context())
		words, directive := get.ValidArgsFunction(get, nil, start)
		for i, w := range words {
			words[i] = kind + "/" + w
		}
		return words, directive
	}
}

// WatchCommand is `KIND list --watch`, for who thinks of the verb first.
func WatchCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "watch KIND", Short: "List resources of a kind and watch for changes", Args: a.WantArgs(1, 1, "kind"),
		Long: "List resources of a kind, then stream changes until interrupted. This is the same as KIND list --watch, which also accepts filters.",
		Example: command.Examples(command.Example("Watch VMs", "watch vm"),
			command.Example("Watch clusters, printing one JSON line per change", "watch cluster -o jsonl")),
		ValidArgsFunction: a.CompleteOne(func(context.Context, string) ([]string, error) {
			d, err := a.APIDocument()
			if err != nil {
				return nil, err
			}
			return Nouns(d), nil
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			kind, verb := singular(cmd.Root(), args[0]), "list"
			if kind == "event" {
				verb = "watch"
			}
			list, rest, err := cmd.Root().Find([]string{kind, verb})
			if err != nil || len(rest) > 0 || verb == "list" && list.Flags().Lookup("watch") == nil {
				return failure.Usage("unknown_kind", "unknown or unwatchable kind %q", args[0]).WithTry("hcpctl watch --help")
			}
			if verb == "list" {
				if err := list.Flags().Set("watch", "true"); err != nil {
					return err
				}
			}
			list.SetContext(cmd.Context())
			return list.RunE(list, nil)
		},
	}
}

// singular returns the command whose plural the word is, or else the word.
func singular(root *cobra.Command, word string) string {
	for _, c := range root.Commands() {
		if word == c.Name()+"s" || word == strings.TrimSuffix(c.Name(), "y")+"ies" {
			return c.Name()
		}
	}
	return word
}
