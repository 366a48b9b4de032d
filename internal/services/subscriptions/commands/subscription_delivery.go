package cli

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var deliveryListing = listing[v1.Delivery]{
	noun: "deliveries", name: func(d v1.Delivery) string { return d.ID },
	columns: []column[v1.Delivery]{
		{head: "ID", keep: true, cell: func(_ *app, d v1.Delivery) string { return d.ID }},
		{head: "STATE", keep: true, state: true, cell: func(_ *app, d v1.Delivery) string { return string(d.State) }},
		{head: "EVENT", cell: func(_ *app, d v1.Delivery) string { return string(d.EventType) }},
		{head: "ATTEMPTS", right: true, cell: func(_ *app, d v1.Delivery) string { return strconv.Itoa(d.AttemptCount) }},
		{head: "AGE", keep: true, cell: func(a *app, d v1.Delivery) string { return a.when(d.CreatedAt) }},
		{head: "ERROR", cell: func(_ *app, d v1.Delivery) string { return d.Failure }},
		{head: "SUBJECT", isWide: true, cell: func(_ *app, d v1.Delivery) string { return d.Subject }},
	},
}

const exampleDelivery = "dlv_5c1d0f6e8a7b4c2d9e3f1a2b3c4d5e6f"

func (k kindCLI) deliveriesCommand() *cobra.Command {
	cmd := k.subscriptionCommand("deliveries", "List the deliveries of a subscription, newest first", "The log has the last 1,000 deliveries of the last 30 days.",
		k.example("List the last 50", "deliveries"), k.example("List the IDs of all that failed", "deliveries", "--state failed --limit 0 -o name"))
	state := cmd.Flags().String("state", "", "filter by state: "+joinWords(v1.DeliveryStates()))
	limit := cmd.Flags().Int("limit", 50, "maximum number of results (0 for no limit)")
	k.a.completeFlag(cmd, "state", func(context.Context, string) (states []string, _ error) {
		for _, s := range v1.DeliveryStates() {
			states = append(states, string(s))
		}
		return states, nil
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		all, err := onSubscription(k, cmd, args[0], nil, func(p *client.Project, _ ...client.CallOption) ([]v1.Delivery, error) {
			return collect(client.All(func(token string) (v1.Page[v1.Delivery], error) {
				return p.ListDeliveries(cmd.Context(), args[0], client.ListDeliveries{State: v1.DeliveryState(*state), PageSize: pageSize(*limit), PageToken: token})
			}), *limit)
		})
		if err != nil {
			return err
		}
		return showMany(k.a, deliveryListing, all)
	}
	return cmd
}

// withDelivery adds a delivery's ID to the arguments of a command.
func (k kindCLI) withDelivery(cmd *cobra.Command) *cobra.Command {
	cmd.Use, cmd.Args = cmd.Use+" DELIVERY", k.a.wantArgs(2, 2, "subscription and a delivery ID")
	return cmd
}

func (k kindCLI) deliveryCommand() *cobra.Command {
	cmd := k.withDelivery(k.subscriptionCommand("delivery", "Show a delivery with its attempts and its event", "Its ID is the webhook-id header.",
		k.example("Show every field", "delivery", exampleDelivery), k.example("Print the event that was sent", "delivery", exampleDelivery, "--jq .event")))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		d, err := onSubscription(k, cmd, args[0], nil, func(p *client.Project, _ ...client.CallOption) (v1.Delivery, error) {
			return p.GetDelivery(cmd.Context(), args[0], args[1])
		})
		switch {
		case err != nil:
			return err
		case k.a.isForPeople():
			return describeItems(k.a, []any{d})
		}
		return showOne(k.a, deliveryListing, d)
	}
	return cmd
}

func (k kindCLI) testCommand() *cobra.Command {
	cmd := k.subscriptionCommand("test", "Send a test notification", "The command waits for the receiver, and fails if the notification is not delivered.",
		k.example("Send a subscription.test event", "test"), k.example("Print the attempt and the event", "test", "-o json"))
	return k.sending(cmd, func(ctx context.Context, p *client.Project, args []string, opts ...client.CallOption) (v1.Delivery, error) {
		return p.TestSubscription(ctx, args[0], opts...)
	})
}

func (k kindCLI) redeliverCommand() *cobra.Command {
	cmd := k.withDelivery(k.subscriptionCommand("redeliver", "Send a notification again",
		"It has the same ID and body, and goes to the current target. The command waits for the receiver, and fails if the attempt does.",
		k.example("Send it again", "redeliver", exampleDelivery), k.example("Print all attempts", "redeliver", exampleDelivery, "-o json")))
	return k.sending(cmd, func(ctx context.Context, p *client.Project, args []string, opts ...client.CallOption) (v1.Delivery, error) {
		return p.Redeliver(ctx, args[0], args[1], opts...)
	})
}

// sending completes a command that makes one attempt.
func (k kindCLI) sending(cmd *cobra.Command, send func(context.Context, *client.Project, []string, ...client.CallOption) (v1.Delivery, error)) *cobra.Command {
	key := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		d, err := onSubscription(k, cmd, args[0], key, func(p *client.Project, opts ...client.CallOption) (v1.Delivery, error) {
			return send(cmd.Context(), p, args, opts...)
		})
		if err == nil {
			err = showOne(k.a, deliveryListing, d)
		}
		if n := len(d.Attempts); err == nil && !k.a.isDryRun && n > 0 && d.Attempts[n-1].Failure != "" {
			return &failure{Code: codeDeliveryFailed, Reason: "delivery_failed", Message: "the notification was not delivered: " + d.Attempts[n-1].Failure,
				Hint: entryOf(codeDeliveryFailed).Hint, Try: "hcpctl subscription get " + shellQuote(args[0])}
		}
		return err
	}
	return cmd
}
