package cli

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var rotatedKeyListing = listing[v1.KeyRotated]{
	noun: "keys", name: func(k v1.KeyRotated) string { return k.Key },
	columns: []column[v1.KeyRotated]{{head: "KEY", keep: true, cell: func(_ *app, k v1.KeyRotated) string { return k.Key }}},
}

func (a *app) systemRotateKey() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-key", Short: "Rotate the master encryption key (operators)", Args: a.wantArgs(0, 0, ""),
		Long: "Rotate the master key that protects secrets in the database. This adds a new key to the key file of the node that serves the request, or creates a new key version in Vault. There is no " +
			"downtime, and the old keys remain valid. With several nodes, copy the key file to the other nodes, then remove the old keys with --forget.",
		Example: examples(example{"Create a new master key", "system rotate-key --reason 'a year has passed'"},
			example{"Remove the old keys once every node has the new one", "system rotate-key --forget --reason 'all nodes have the new one'"}),
	}
	forget := cmd.Flags().Bool("forget", false, "remove the old keys instead of creating a new one")
	reason := reasonFlag(cmd)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := wantReason(*reason); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		out, err := o.RotateKey(cmd.Context(), v1.RotateKey{Reason: *reason, Forget: *forget}, client.WithKey(key))
		return changed(a, "system", "", "rotate-key", key, rotatedKeyListing, out, err)
	}
	return cmd
}
