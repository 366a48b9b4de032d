package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var eventConsumerListing = listing[v1.EventConsumer]{
	noun: "event consumers", name: func(c v1.EventConsumer) string { return c.Name },
	columns: []column[v1.EventConsumer]{
		{head: "NAME", keep: true, cell: func(_ *app, c v1.EventConsumer) string { return c.Name }},
		{head: "TYPES", cell: func(_ *app, c v1.EventConsumer) string {
			var types []string
			for _, t := range c.Types {
				types = append(types, string(t))
			}
			return cmp.Or(strings.Join(types, ","), "all")
		}},
		{head: "PENDING", right: true, cell: func(_ *app, c v1.EventConsumer) string {
			if c.Backlog == nil {
				return "-"
			}
			return strconv.FormatInt(c.Backlog.Pending, 10)
		}},
		{head: "CREATED BY", cell: func(_ *app, c v1.EventConsumer) string { return c.CreatedBy }},
		{head: "START", isWide: true, cell: func(_ *app, c v1.EventConsumer) string { return c.Start }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, c v1.EventConsumer) string { return c.ID }},
	},
}

func (a *app) eventConsumerCommands() *cobra.Command {
	read := reads[v1.EventConsumer]{a, "event consumer", eventConsumerListing,
		func(ctx context.Context) (v1.Page[v1.EventConsumer], error) {
			consumers, err := a.eventConsumers()
			if err != nil {
				return v1.Page[v1.EventConsumer]{}, err
			}
			return consumers.List(ctx)
		},
		func(ctx context.Context, name string) (v1.EventConsumer, error) {
			consumers, err := a.eventConsumers()
			if err != nil {
				return v1.EventConsumer{}, err
			}
			return consumers.Get(ctx, name)
		}}
	group := a.group("event consumer", "Manage consumers of the event bus (NATS JetStream)",
		a.listCommand("List event consumers", read, nil,
			example{"List all event consumers", "event consumer list"}, example{"Include their IDs", "event consumer list -o wide"}),
		a.getCommand("consumer", "Show event consumers with their backlogs", read, nil,
			example{"Show how many events are pending", "event consumer get billing"},
			example{"Include the number of unacknowledged events", "event consumer get billing -o json"}),
		a.eventConsumerCreate(), a.eventConsumerDelete(read.words))
	group.Use = "consumer" // The full name above is for the examples that group generates.
	return group
}

// eventConsumers are those of the project, or the operators' with an operator token.
func (a *app) eventConsumers() (*client.EventConsumers, error) {
	isOps, err := a.isOps()
	if err != nil {
		return nil, err
	}
	if !isOps {
		p, err := a.project()
		if err != nil {
			return nil, err
		}
		return p.EventConsumers(), nil
	}
	if a.global.project != "" { // Ignoring the flag would give access to more events than were asked for.
		return nil, usage("invalid_flag", "--project requires a tenant token, because an operator's event consumers receive the events of all projects")
	}
	o, err := a.ops()
	if err != nil {
		return nil, err
	}
	return o.EventConsumers(), nil
}

func (a *app) eventConsumerCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create an event consumer (its password is shown only once)", Args: a.wantArgs(1, 1, "consumer name"),
		Long: "Create a durable JetStream consumer of the project's events, and a NATS user that can read only that consumer. " +
			"With an operator token, the consumer receives the events of all projects and of operators. " +
			"The password is shown only once, because HCP stores only its hash.",
		Example: examples(example{"Receive all events, and save the connection details", "event consumer create audit -o json > consumer.json"},
			example{"Receive only new usage reports", "event consumer create billing --type billing.usage.reported --start new"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	types := cmd.Flags().StringArray("type", nil, "receive only this event type, for example vm.started (repeatable)")
	start := cmd.Flags().String("start", v1.StartAll, "all (start with the oldest retained event) or new")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		consumers, err := a.eventConsumers()
		if err != nil {
			return err
		}
		in, key := v1.CreateEventConsumer{Name: args[0], Start: *start}, a.key(flag)
		for _, t := range *types {
			in.Types = append(in.Types, hcp.EventType(t))
		}
		c, err := consumers.Create(cmd.Context(), in, client.WithKey(key))
		switch {
		case err != nil || a.isDryRun:
		case c.Connection == nil:
			a.warn("this request was already processed, and a password is shown only once; delete this consumer and create a new one")
		case !a.isDocument():
			return a.printEventConnection(*c.Connection)
		}
		return changed(a, "event consumer", args[0], "create", key, eventConsumerListing, c, err)
	}
	return cmd
}

// printEventConnection is used for every tabular format, because a row of the listing would lose the password.
func (a *app) printEventConnection(c v1.EventConnection) error {
	var text strings.Builder
	for _, line := range [][2]string{
		{"URL", cmp.Or(c.URL, "not configured; ask your operator")}, {"User", c.User}, {"Password", c.Password},
		{"Stream", c.Stream}, {"Consumer", c.Consumer}, {"Inbox prefix", c.InboxPrefix},
		{"May publish", strings.Join(c.Permissions.Publish, " ")}, {"May subscribe", strings.Join(c.Permissions.Subscribe, " ")},
	} {
		fmt.Fprintf(&text, "%-15s%s\n", line[0]+":", printable(line[1]))
	}
	return a.write([]byte(text.String()))
}

func (a *app) eventConsumerDelete(complete wordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete CONSUMER...", Aliases: []string{"rm"}, Short: "Delete event consumers and close their connections",
		Args: a.wantArgs(1, -1, "event consumer"),
		Example: examples(example{"Delete after a confirmation prompt", "event consumer delete billing"},
			example{"Skip the confirmation prompt", "event consumer delete billing --yes"}),
		ValidArgsFunction: a.completeMany(complete),
	}
	flag, yes := keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		consumers, err := a.eventConsumers()
		if err != nil {
			return err
		}
		const consequence = "Its password stops working, and its position in the stream is lost."
		if err := a.confirm(*yes, "event consumer delete", args, "event consumer", consequence); err != nil {
			return err
		}
		key := a.key(flag)
		items, err := forEach(cmd.Context(), a, unique(args), func(ctx context.Context, name string) (removed, error) {
			if err := consumers.Delete(ctx, name, client.WithKey(key)); err != nil {
				return removed{}, a.about("event consumer", name, "delete").withKey(key).failed(err)
			}
			return a.gone(name), nil
		})
		return showPartial(a, removedListing, items, len(args), err)
	}
	return cmd
}
