package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
)

const subscriptionKind = "subscription"

var subscriptionStatusListing = listing[v1.SubscriptionStatus]{
	noun: "subscriptions", name: func(s v1.SubscriptionStatus) string { return s.Name },
	columns: []column[v1.SubscriptionStatus]{
		{head: "NAME", keep: true, cell: func(_ *app, s v1.SubscriptionStatus) string { return s.Name }},
		{head: "STATE", keep: true, state: true, cell: func(_ *app, s v1.SubscriptionStatus) string { return string(s.State) }},
		{head: "BACKLOG", keep: true, right: true, cell: func(_ *app, s v1.SubscriptionStatus) string {
			if s.BacklogTruncated {
				return strconv.Itoa(s.Backlog) + "+"
			}
			return strconv.Itoa(s.Backlog)
		}},
		{head: "LAST SUCCESS", cell: func(a *app, s v1.SubscriptionStatus) string { return a.whenIfSet(s.LastSuccessAt) }},
		{head: "FAILING SINCE", cell: func(a *app, s v1.SubscriptionStatus) string { return a.whenIfSet(s.FailingSince) }},
		{head: "NEXT ATTEMPT", cell: func(a *app, s v1.SubscriptionStatus) string {
			if s.NextAttemptAt != nil && a.isForPeople() {
				return "in " + clock.Coarse(max(s.NextAttemptAt.Sub(a.clock.Now()), 0))
			}
			return a.whenIfSet(s.NextAttemptAt)
		}},
		{head: "REASON", cell: func(_ *app, s v1.SubscriptionStatus) string { return s.Reason }},
	},
}

func (a *app) whenIfSet(t *time.Time) string {
	if t == nil {
		return ""
	}
	return a.when(*t)
}

// ownCommands returns the commands that a kind has in addition to the derived ones.
func (k kindCLI) ownCommands() []*cobra.Command {
	if k.Name == bucketKind {
		return []*cobra.Command{k.bucketUsageCommand(), k.a.bucketOrphansCommand(), k.bucketAdoptCommand()}
	}
	if k.Name == backupKind {
		return []*cobra.Command{k.restoreBackupCommand(), k.backupKeyCommand(), k.backupTargetsCommand()}
	}
	if k.Name == scheduleKind {
		return []*cobra.Command{k.runScheduleCommand()}
	}
	if k.Name != subscriptionKind {
		return nil
	}
	return []*cobra.Command{k.statusCommand(), k.resumeCommand(), k.testCommand(), k.deliveriesCommand(), k.deliveryCommand(),
		k.redeliverCommand(), k.secretCommand(), k.rotateSecretCommand()}
}

// noteCreated tells what to do next with a new resource.
func (k kindCLI) noteCreated(r v1.Resource) {
	if k.Name != subscriptionKind || k.a.isDryRun {
		return
	}
	if r.Fields["channel"] == "webhook" {
		k.a.note("To get the secret that signs its webhooks: hcpctl subscription secret %s", shellQuote(r.Name))
	}
	k.a.note("To send a test notification: hcpctl subscription test %s", shellQuote(r.Name))
}

// onSubscription runs one request about the subscription that ref names. key is nil for a read.
func onSubscription[T any](k kindCLI, cmd *cobra.Command, ref string, key *string, send func(*client.Project, ...client.CallOption) (T, error)) (out T, err error) {
	p, err := k.a.projectFor(ref)
	if err != nil {
		return out, err
	}
	about := k.a.about(k.Name, ref, cmd.Name())
	var opts []client.CallOption
	if key != nil {
		about, opts = about.withKey(k.a.key(key)), append(opts, client.WithKey(k.a.key(key)))
	}
	if out, err = send(p, opts...); err != nil {
		return out, about.failed(err)
	}
	return out, nil
}

// subscriptionCommand returns a command whose only argument is a subscription.
func (k kindCLI) subscriptionCommand(verb, short, long string, list ...example) *cobra.Command {
	return &cobra.Command{Use: verb + " SUBSCRIPTION", Short: short, Long: short + ". " + long, Example: examples(list...),
		Args: k.a.wantArgs(1, 1, k.Noun), ValidArgsFunction: k.a.completeOne(k.names)}
}

func (k kindCLI) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status SUBSCRIPTION...", Short: "Show whether notifications are being delivered", Args: k.a.wantArgs(1, -1, k.Noun),
		Example:           examples(k.example("Show the state and the backlog", "status"), k.example("Print the result as JSON", "status", "-o json")),
		ValidArgsFunction: k.a.completeMany(k.names),
		RunE: func(cmd *cobra.Command, args []string) error {
			return getAll(cmd.Context(), k.a, k.Name, subscriptionStatusListing, args, func(ctx context.Context, ref string) (v1.SubscriptionStatus, error) {
				p, err := k.a.projectFor(ref)
				if err != nil {
					return v1.SubscriptionStatus{}, err
				}
				s, err := p.SubscriptionStatus(ctx, ref)
				if s.State == v1.SubscriptionSuspended {
					k.a.note("Once the receiver is fixed, deliver the backlog with: hcpctl subscription resume %s", shellQuote(s.Name))
				}
				return s, err
			})
		},
	}
}

func (k kindCLI) resumeCommand() *cobra.Command {
	cmd := k.subscriptionCommand("resume", "Resume a suspended or failing subscription now",
		"Its backlog is delivered in order. To discard the backlog instead, disable the subscription and enable it again.",
		k.example("Retry now", "resume"), k.example("Print the result as JSON", "resume", "-o json"))
	key := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := onSubscription(k, cmd, args[0], key, func(p *client.Project, opts ...client.CallOption) (v1.SubscriptionStatus, error) {
			return p.ResumeSubscription(cmd.Context(), args[0], opts...)
		})
		if err != nil {
			return err
		}
		return showOne(k.a, subscriptionStatusListing, s)
	}
	return cmd
}

func (k kindCLI) secretCommand() *cobra.Command {
	cmd := k.subscriptionCommand("secret", "Print the secret that signs a subscription's webhooks", "The request is recorded in the audit log.",
		k.example("Print the secret", "secret"), k.example("Also show when the previous secret expires", "secret", "-o json"))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := onSubscription(k, cmd, args[0], nil, func(p *client.Project, _ ...client.CallOption) (v1.SubscriptionSecret, error) {
			return p.SubscriptionSecret(cmd.Context(), args[0])
		})
		if err != nil {
			return err
		}
		return k.showSecret(s)
	}
	return cmd
}

func (k kindCLI) rotateSecretCommand() *cobra.Command {
	cmd := k.subscriptionCommand("rotate-secret", "Replace the secret that signs a subscription's webhooks",
		"During the grace period, each webhook has a signature for the old secret and one for the new.",
		k.example("Keep the old secret valid for a day", "rotate-secret"), k.example("Revoke a leaked secret at once", "rotate-secret", "--grace 0"))
	grace, key := cmd.Flags().Duration("grace", 24*time.Hour, "how long the old secret also signs, up to 7 days"), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *grace < 0 || *grace > 7*24*time.Hour {
			return usage("invalid_flag", "--grace must be between 0 and 7 days")
		}
		s, err := onSubscription(k, cmd, args[0], key, func(p *client.Project, opts ...client.CallOption) (v1.SubscriptionSecret, error) {
			return p.RotateSubscriptionSecret(cmd.Context(), args[0], v1.RotateSubscriptionSecret{GraceSeconds: new(int64(grace.Seconds()))}, opts...)
		})
		if err != nil {
			return err
		}
		if s.Secret == "" && !k.a.isDryRun {
			k.a.note("This request had already rotated the secret. To get it: hcpctl subscription secret %s", shellQuote(args[0]))
		}
		return k.showSecret(s)
	}
	return cmd
}

// showSecret prints the secret alone on its line, so that it can be redirected to a file.
func (k kindCLI) showSecret(s v1.SubscriptionSecret) error {
	if s.PreviousExpiresAt != nil {
		k.a.note("The previous secret also signs until %s.", s.PreviousExpiresAt.Format(time.RFC3339))
	}
	switch {
	case k.a.isDocument():
		return k.a.printDocument(s)
	case k.a.global.output == formatJSONLines:
		return printLines(k.a, []any{s})
	case s.Secret == "":
		return nil
	}
	return k.a.write([]byte(printable(s.Secret) + "\n"))
}
