package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var dataKeysListing = listing[v1.DataKeys]{
	noun: "keys", name: func(k v1.DataKeys) string { return k.Key },
	columns: []column[v1.DataKeys]{
		{head: "KEY", keep: true, cell: func(_ *app, k v1.DataKeys) string { return k.Key }},
		{head: "PHASE", keep: true, cell: func(_ *app, k v1.DataKeys) string { return string(k.Phase) }},
		{head: "SINCE", cell: func(a *app, k v1.DataKeys) string {
			if k.Since == nil {
				return ""
			}
			return a.when(*k.Since)
		}},
		{head: "RESEALED", right: true, cell: func(_ *app, k v1.DataKeys) string { return strconv.FormatInt(k.Resealed, 10) }},
		{head: "WAITS FOR", cell: func(_ *app, k v1.DataKeys) string { return strings.Join(k.Waiting, ", ") }},
		{head: "HELD BY", cell: func(_ *app, k v1.DataKeys) string { return k.HeldBy }},
	},
}

func (a *app) systemDataKeys() *cobra.Command {
	cmd := &cobra.Command{
		Use: "data-keys", Short: "Show the progress of data key rotation (operators)", Args: a.wantArgs(0, 0, ""),
		Long: "Show which data key encrypts secrets and the phase of its rotation: spreading while nodes load the new key, resealing while existing secrets " +
			"are re-encrypted, and steady once the old keys are removed.",
		Example: examples(example{"Show rotation progress", "system data-keys"}, example{"Print JSON; the phase is steady when rotation is complete", "system data-keys -o json"}),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		out, err := o.DataKeys(cmd.Context())
		if err != nil {
			return a.about("", "", "").failed(err)
		}
		return showOne(a, dataKeysListing, out)
	}
	return cmd
}

func (a *app) systemRotateDataKeys() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-data-keys", Short: "Rotate the data keys that encrypt secrets (operators)", Args: a.wantArgs(0, 0, ""),
		Long: "Rotate the data keys that encrypt secrets. Once every node has the new key, all secrets are re-encrypted and the old keys are removed. " +
			"Rotation runs in the background without downtime and resumes after a restart. Use 'system data-keys' to check its progress.",
		Example: examples(example{"Rotate the data keys", "system rotate-data-keys --reason 'a backup was stolen'"},
			example{"Print the result as JSON", "system rotate-data-keys --reason 'a year has passed' -o json"}),
	}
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
		out, err := o.RotateDataKeys(cmd.Context(), v1.RotateDataKeys{Reason: *reason}, client.WithKey(key))
		return changed(a, "system", "", "rotate-data-keys", key, dataKeysListing, out, err)
	}
	return cmd
}
