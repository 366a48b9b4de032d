package system

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var withheldListing = command.Listing[v1.Withheld]{
	Noun: "withheld permissions", Name: func(w v1.Withheld) string { return w.ID },
	Columns: []command.Column[v1.Withheld]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, w v1.Withheld) string { return w.ID }},
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, w v1.Withheld) string { return w.Name }},
		{Head: "PERMISSIONS", Keep: true, Cell: func(_ *command.App, w v1.Withheld) string { return strings.Join(w.Permissions, "; ") }},
		{Head: "PROJECT", Cell: func(_ *command.App, w v1.Withheld) string { return string(w.Project) }},
		{Head: "SINCE", IsWide: true, Cell: func(a *command.App, w v1.Withheld) string { return a.When(w.Since) }},
	},
}

func systemWithheld(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "withheld", Short: "List the permissions that HCP withholds after a restore", Args: a.WantArgs(0, 0, ""),
		Long: "List the permissions that a restored database has and the providers do not, such as public access to a bucket or a " +
			"security group rule. They may have been revoked after the backup, so HCP does not apply them.",
		Example: command.Examples(command.Example("List the withheld permissions", "system withheld"),
			command.Example("Print only the IDs", "system withheld -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListWithheld(cmd.Context())
			return command.ListPage(a, "system", withheldListing, page, err)
		},
	}
}

func systemApplyWithheld(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply-withheld [ID...]", Short: "Apply permissions that HCP withholds after a restore", Args: a.WantArgs(0, -1, "resource ID"),
		Long: "Apply the withheld permissions of some resources, or of all. This opens access that may have been revoked on purpose. " +
			"The providers have the permissions a few seconds later.",
		Example: command.Examples(
			command.Example("Apply those of one bucket",
				"system apply-withheld bucket_01a2bb074f0b78dc847c8134600f7245 --reason 'the owner agrees'"),
			command.Example("Apply all of them after a provider has lost its data", "system apply-withheld --all --reason 'OVN was reinstalled'")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	isAll := cmd.Flags().Bool("all", false, "apply all withheld permissions of all projects")
	reason, flag, yes := command.ReasonFlag(cmd), command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, ids []string) error {
		if *isAll == (len(ids) > 0) {
			return failure.Usage("invalid_selection", "specify either the IDs of resources or --all")
		}
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		const consequence = "Access that may have been revoked after the backup is granted again."
		if err := a.Confirm(*yes, "system apply-withheld", ids, "withheld permissions", consequence); err != nil {
			return err
		}
		key := a.Key(flag)
		page, err := o.ApplyWithheld(cmd.Context(), v1.ApplyWithheld{Resources: ids, All: *isAll, Reason: *reason}, client.WithKey(key))
		if err != nil {
			return a.About("system", "", "apply-withheld").WithKey(key).Failed(err)
		}
		return command.ShowMany(a, withheldListing, page.Items)
	}
	return cmd
}
