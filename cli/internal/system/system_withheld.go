package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var withheldListing = listing[v1.Withheld]{
	noun: "withheld permissions", name: func(w v1.Withheld) string { return w.ID },
	columns: []column[v1.Withheld]{
		{head: "ID", keep: true, cell: func(_ *app, w v1.Withheld) string { return w.ID }},
		{head: "NAME", keep: true, cell: func(_ *app, w v1.Withheld) string { return w.Name }},
		{head: "PERMISSIONS", keep: true, cell: func(_ *app, w v1.Withheld) string { return strings.Join(w.Permissions, "; ") }},
		{head: "PROJECT", cell: func(_ *app, w v1.Withheld) string { return string(w.Project) }},
		{head: "SINCE", isWide: true, cell: func(a *app, w v1.Withheld) string { return a.when(w.Since) }},
	},
}

func (a *app) systemWithheld() *cobra.Command {
	return &cobra.Command{
		Use: "withheld", Short: "List the permissions that HCP withholds after a restore", Args: a.wantArgs(0, 0, ""),
		Long: "List the permissions that a restored database has and the providers do not, such as public access to a bucket or a " +
			"security group rule. They may have been revoked after the backup, so HCP does not apply them.",
		Example: examples(example{"List the withheld permissions", "system withheld"}, example{"Print only the IDs", "system withheld -o name"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListWithheld(cmd.Context())
			return listPage(a, "system", withheldListing, page, err)
		},
	}
}

func (a *app) systemApplyWithheld() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply-withheld [ID...]", Short: "Apply permissions that HCP withholds after a restore", Args: a.wantArgs(0, -1, "resource ID"),
		Long: "Apply the withheld permissions of some resources, or of all. This opens access that may have been revoked on purpose. " +
			"The providers have the permissions a few seconds later.",
		Example: examples(
			example{"Apply those of one bucket", "system apply-withheld bucket_01a2bb074f0b78dc847c8134600f7245 --reason 'the owner agrees'"},
			example{"Apply all of them after a provider has lost its data", "system apply-withheld --all --reason 'OVN was reinstalled'"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	isAll := cmd.Flags().Bool("all", false, "apply all withheld permissions of all projects")
	reason, flag, yes := reasonFlag(cmd), keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, ids []string) error {
		if *isAll == (len(ids) > 0) {
			return usage("invalid_selection", "specify either the IDs of resources or --all")
		}
		if err := wantReason(*reason); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		const consequence = "Access that may have been revoked after the backup is granted again."
		if err := a.confirm(*yes, "system apply-withheld", ids, "withheld permissions", consequence); err != nil {
			return err
		}
		key := a.key(flag)
		page, err := o.ApplyWithheld(cmd.Context(), v1.ApplyWithheld{Resources: ids, All: *isAll, Reason: *reason}, client.WithKey(key))
		if err != nil {
			return a.about("system", "", "apply-withheld").withKey(key).failed(err)
		}
		return showMany(a, withheldListing, page.Items)
	}
	return cmd
}

// resourceState is a resource's state in a table, which would otherwise show settings that are not in force.
func resourceState(_ *app, r v1.Resource) string {
	if len(r.Withheld) > 0 {
		return string(r.State) + " (permissions withheld)"
	}
	return string(r.State)
}
