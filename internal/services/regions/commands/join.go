package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const publicURLByDefault = " (default: its api.public_url)"

func initCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "init NAME", Short: "Make this installation the home region of a new cloud", Args: a.WantArgs(1, 1, "name"),
		Example: command.Examples(command.Example("Use api.public_url as the endpoint", "region init eu"),
			command.Example("Let other regions bypass the global gateway", "region init eu --peer-url https://hcp.eu.example.org")),
	}
	var in v1.InitRegion
	addressFlags(cmd, &in.RegionAddresses, publicURLByDefault)
	change(a, cmd, func(ctx context.Context, o *client.Ops, args []string, key string) error {
		in.Name = args[0]
		r, err := o.InitRegion(ctx, in, client.WithKey(key))
		return command.Changed(a, "region", in.Name, "init", key, regionListing, r, err)
	})
	return cmd
}

func inviteCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "invite NAME", Short: "Print a token with which an installation joins as a region", Args: a.WantArgs(1, 1, "name"),
		Long: "Print a token with which one installation can join within an hour. Run this in the home region. " +
			"Whoever uses the token is trusted with all identities of the cloud.",
		Example: command.Examples(command.Example("Invite a region", "region invite us"),
			command.Example("Also print when the token expires", "region invite us -o json")),
	}
	change(a, cmd, func(ctx context.Context, o *client.Ops, args []string, key string) error {
		invitation, err := o.InviteRegion(ctx, v1.InviteRegion{Name: args[0]}, client.WithKey(key))
		switch {
		case err != nil:
			return a.About("region", args[0], "invite").WithKey(key).Failed(err)
		case a.IsDocument():
			return a.PrintDocument(invitation)
		case invitation.Token == "":
			a.Note("A token is shown only in the first response to a request that creates it.")
			return nil
		}
		return a.Write([]byte(invitation.Token + "\n"))
	})
	return cmd
}

type planLine struct{ action, identity, note string }

var planListing = command.Listing[planLine]{
	Noun: "identities to add to the cloud",
	Name: func(l planLine) string { return l.identity },
	Columns: []command.Column[planLine]{
		{Head: "ACTION", Keep: true, Cell: func(_ *command.App, l planLine) string { return l.action }},
		{Head: "IDENTITY", Keep: true, Cell: func(_ *command.App, l planLine) string { return l.identity }},
		{Head: "NOTE", Keep: true, Cell: func(_ *command.App, l planLine) string { return l.note }},
	},
}

func joinCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "join", Short: "Make this installation a region of a cloud", Args: a.WantArgs(0, 0, ""),
		Long: "Make this installation a region of a cloud. Its organizations, projects, access and policies are added to those of the " +
			"cloud. Nothing is overwritten: a conflict stops the join, and --dry-run lists all conflicts and additions.",
		Example: command.Examples(command.Example("List conflicts and additions", "region join --join-token-file us.token --dry-run"),
			command.Example("Join, and rename a project", "region join --join-token-file us.token --rename project/shop=shop-us")),
	}
	var in v1.JoinRegion
	addressFlags(cmd, &in.RegionAddresses, publicURLByDefault)
	file := cmd.Flags().String("join-token-file", "", "file with the token from region invite, or - for standard input")
	cmd.Flags().BoolVar(&in.Rejoin, "rejoin", false, "add the identities of a former region, although the cloud may have deleted them")
	renames := cmd.Flags().StringArray("rename", nil, "rename a local org/NAME=NEW-NAME or project/NAME=NEW-NAME; can be repeated")
	change(a, cmd, func(ctx context.Context, o *client.Ops, _ []string, key string) (err error) {
		if in.Rename, err = command.ParsePairs("rename", *renames); err != nil {
			return err
		}
		if in.Token, err = readToken(a, *file); err != nil {
			return err
		}
		plan, err := o.JoinRegion(ctx, in, client.WithKey(key))
		if err != nil && hcp.AsError(err).Reason == "no_route" {
			return &failure.Error{
				Code:    hcp.CodeFeatureNotSupported,
				Reason:  "regions_not_supported",
				Message: "this installation runs a release without regions, so it cannot join; nothing was done",
				Hint:    "upgrade all of its nodes, and then repeat the join",
				Try:     a.CommandLine("version"),
			}
		}
		if err != nil {
			return a.About("region", "", "join").WithKey(key).Failed(err)
		}
		return showPlan(a, plan)
	})
	return cmd
}

func readToken(a *command.App, file string) (string, error) {
	if file == "" {
		return "", failure.Usage("missing_flag", "--join-token-file is required; hcpctl region invite prints the token in the home region")
	}
	content, err := a.ReadFile(file)
	if text, err := textfile.ToUTF8(content); err == nil { // Otherwise the server says that it is no token.
		content = text
	}
	return strings.TrimSpace(string(content)), err
}

func showPlan(a *command.App, plan v1.RegionJoinPlan) (err error) {
	var lines []planLine
	for _, c := range plan.Conflicts {
		lines = append(lines, planLine{"conflict", c.Identity, c.Problem + "; " + c.Hint})
	}
	for _, identity := range plan.Additions {
		lines = append(lines, planLine{"add", identity, ""})
	}
	if a.IsDocument() {
		err = a.PrintDocument(plan)
	} else {
		err = command.ShowMany(a, planListing, lines)
	}
	if err == nil && a.IsDryRun && len(plan.Conflicts) > 0 {
		return command.Verdict(1)
	}
	if err == nil && !a.IsDryRun {
		a.Note("This installation is now region %s. Its home region is %s.", plan.Region, plan.Home)
	}
	return err
}
