package event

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
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var eventConsumerListing = command.Listing[v1.EventConsumer]{
	Noun: "event consumers", Name: func(c v1.EventConsumer) string { return c.Name },
	Columns: []command.Column[v1.EventConsumer]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, c v1.EventConsumer) string { return c.Name }},
		{Head: "TYPES", Cell: func(_ *command.App, c v1.EventConsumer) string {
			var types []string
			for _, t := range c.Types {
				types = append(types, string(t))
			}
			return cmp.Or(strings.Join(types, ","), "all")
		}},
		{Head: "PENDING", Right: true, Cell: func(_ *command.App, c v1.EventConsumer) string {
			if c.Backlog == nil {
				return "-"
			}
			return strconv.FormatInt(c.Backlog.Pending, 10)
		}},
		{Head: "CREATED BY", Cell: func(_ *command.App, c v1.EventConsumer) string { return c.CreatedBy }},
		{Head: "START", IsWide: true, Cell: func(_ *command.App, c v1.EventConsumer) string { return c.Start }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, c v1.EventConsumer) string { return c.ID }},
	},
}

func eventConsumerCommands(a *command.App) *cobra.Command {
	read := command.Reads[v1.EventConsumer]{App: a, Noun: "event consumer", Listing: eventConsumerListing,
		List: func(ctx context.Context) (v1.Page[v1.EventConsumer], error) {
			consumers, err := eventConsumers(a)
			if err != nil {
				return v1.Page[v1.EventConsumer]{}, err
			}
			return consumers.List(ctx)
		},
		Get: func(ctx context.Context, name string) (v1.EventConsumer, error) {
			consumers, err := eventConsumers(a)
			if err != nil {
				return v1.EventConsumer{}, err
			}
			return consumers.Get(ctx, name)
		}}
	group := a.Group("event consumer", "Manage consumers of the event bus (NATS JetStream)",
		a.ListCommand("List event consumers", read, nil,
			command.Example("List all event consumers", "event consumer list"), command.Example("Include their IDs", "event consumer list -o wide")),
		a.GetCommand("consumer", "Show event consumers with their backlogs", read, nil,
			command.Example("Show how many events are pending", "event consumer get billing"),
			command.Example("Include the number of unacknowledged events", "event consumer get billing -o json")),
		eventConsumerCreate(a), eventConsumerDelete(a, read.Words))
	group.Use = "consumer" // The full name above is for the examples that group generates.
	return group
}

// eventConsumers are those of the project, or the operators' with an operator token.
func eventConsumers(a *command.App) (*client.EventConsumers, error) {
	isOps, err := a.IsOps()
	if err != nil {
		return nil, err
	}
	if !isOps {
		p, err := a.Project()
		if err != nil {
			return nil, err
		}
		return p.EventConsumers(), nil
	}
	if a.Global.Project != "" { // Ignoring the flag would give access to more events than were asked for.
		return nil, failure.Usage("invalid_flag",
			"--project requires a tenant token, because an operator's event consumers receive the events of all projects")
	}
	o, err := a.Ops()
	if err != nil {
		return nil, err
	}
	return o.EventConsumers(), nil
}

func eventConsumerCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create an event consumer (its password is shown only once)", Args: a.WantArgs(1, 1, "consumer name"),
		Long: "Create a durable JetStream consumer of the project's events, and a NATS user that can read only that consumer. " +
			"With an operator token, the consumer receives the events of all projects and of operators. " +
			"The password is shown only once, because HCP stores only its hash.",
		Example: command.Examples(
			command.Example("Receive all events, and save the connection details", "event consumer create audit -o json > consumer.json"),
			command.Example("Receive only new usage reports", "event consumer create billing --type billing.usage.reported --start new")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	types := cmd.Flags().StringArray("type", nil, "receive only this event type, for example vm.started (repeatable)")
	start := cmd.Flags().String("start", v1.StartAll, "all (start with the oldest retained event) or new")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		consumers, err := eventConsumers(a)
		if err != nil {
			return err
		}
		in, key := v1.CreateEventConsumer{Name: args[0], Start: *start}, a.Key(flag)
		for _, t := range *types {
			in.Types = append(in.Types, hcp.EventType(t))
		}
		c, err := consumers.Create(cmd.Context(), in, client.WithKey(key))
		switch {
		case err != nil || a.IsDryRun:
		case c.Connection == nil:
			a.Warn("this request was already processed, and a password is shown only once; delete this consumer and create a new one")
		case !a.IsDocument():
			return printEventConnection(a, *c.Connection)
		}
		return command.Changed(a, "event consumer", args[0], "create", key, eventConsumerListing, c, err)
	}
	return cmd
}

// printEventConnection is used for every tabular format, because a row of the listing would lose the password.
func printEventConnection(a *command.App, c v1.EventConnection) error {
	var text strings.Builder
	for _, line := range [][2]string{
		{"URL", cmp.Or(c.URL, "not configured; ask your operator")}, {"User", c.User}, {"Password", c.Password},
		{"Stream", c.Stream}, {"Consumer", c.Consumer}, {"Inbox prefix", c.InboxPrefix},
		{"May publish", strings.Join(c.Permissions.Publish, " ")}, {"May subscribe", strings.Join(c.Permissions.Subscribe, " ")},
	} {
		fmt.Fprintf(&text, "%-15s%s\n", line[0]+":", display.Printable(line[1]))
	}
	return a.Write([]byte(text.String()))
}

func eventConsumerDelete(a *command.App, complete command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete CONSUMER...", Aliases: []string{"rm"}, Short: "Delete event consumers and close their connections",
		Args: a.WantArgs(1, -1, "event consumer"),
		Example: command.Examples(command.Example("Delete after a confirmation prompt", "event consumer delete billing"),
			command.Example("Skip the confirmation prompt", "event consumer delete billing --yes")),
		ValidArgsFunction: a.CompleteMany(complete),
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		consumers, err := eventConsumers(a)
		if err != nil {
			return err
		}
		const consequence = "Its password stops working, and its position in the stream is lost."
		if err := a.Confirm(*yes, "event consumer delete", args, "event consumer", consequence); err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, name string) (command.Removed, error) {
			if err := consumers.Delete(ctx, name, client.WithKey(key)); err != nil {
				return command.Removed{}, a.About("event consumer", name, "delete").WithKey(key).Failed(err)
			}
			return a.Gone(name), nil
		})
		return command.ShowPartial(a, command.RemovedListing, items, len(args), err)
	}
	return cmd
}
