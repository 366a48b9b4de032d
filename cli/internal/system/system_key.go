package system

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

var rotatedKeyListing = command.Listing[v1.KeyRotated]{
	Noun: "keys", Name: func(k v1.KeyRotated) string { return k.Key },
	Columns: []command.Column[v1.KeyRotated]{{Head: "KEY", Keep: true, Cell: func(_ *command.App, k v1.KeyRotated) string { return k.Key }}},
}

func systemRotateKey(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-key", Short: "Rotate the master encryption key (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "Rotate the master key that protects secrets in the database. This adds a new key to the key file of the node that serves the request, or creates a new key version in Vault. There is no " +
			"downtime, and the old keys remain valid. With several nodes, copy the key file to the other nodes, then remove the old keys with --forget.",
		Example: command.Examples(command.Example("Create a new master key", "system rotate-key --reason 'a year has passed'"),
			command.Example("Remove the old keys once every node has the new one",
				"system rotate-key --forget --reason 'all nodes have the new one'")),
	}
	forget := cmd.Flags().Bool("forget", false, "remove the old keys instead of creating a new one")
	reason := command.ReasonFlag(cmd)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		out, err := o.RotateKey(cmd.Context(), v1.RotateKey{Reason: *reason, Forget: *forget}, client.WithKey(key))
		return command.Changed(a, "system", "", "rotate-key", key, rotatedKeyListing, out, err)
	}
	return cmd
}
