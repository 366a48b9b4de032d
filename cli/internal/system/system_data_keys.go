package system

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

var dataKeysListing = command.Listing[v1.DataKeys]{
	Noun: "keys", Name: func(k v1.DataKeys) string { return k.Key },
	Columns: []command.Column[v1.DataKeys]{
		{Head: "KEY", Keep: true, Cell: func(_ *command.App, k v1.DataKeys) string { return k.Key }},
		{Head: "PHASE", Keep: true, Cell: func(_ *command.App, k v1.DataKeys) string { return string(k.Phase) }},
		{Head: "SINCE", Cell: func(a *command.App, k v1.DataKeys) string {
			if k.Since == nil {
				return ""
			}
			return a.When(*k.Since)
		}},
		{Head: "RESEALED", Right: true, Cell: func(_ *command.App, k v1.DataKeys) string { return strconv.FormatInt(k.Resealed, 10) }},
		{Head: "WAITS FOR", Cell: func(_ *command.App, k v1.DataKeys) string { return strings.Join(k.Waiting, ", ") }},
		{Head: "HELD BY", Cell: func(_ *command.App, k v1.DataKeys) string { return k.HeldBy }},
	},
}

func systemDataKeys(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "data-keys", Short: "Show the progress of data key rotation (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "Show which data key encrypts secrets and the phase of its rotation: spreading while nodes load the new key, resealing while existing secrets " +
			"are re-encrypted, and steady once the old keys are removed.",
		Example: command.Examples(command.Example("Show rotation progress", "system data-keys"),
			command.Example("Print JSON; the phase is steady when rotation is complete", "system data-keys -o json")),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		out, err := o.DataKeys(cmd.Context())
		if err != nil {
			return a.About("", "", "").Failed(err)
		}
		return command.ShowOne(a, dataKeysListing, out)
	}
	return cmd
}

func systemRotateDataKeys(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-data-keys", Short: "Rotate the data keys that encrypt secrets (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "Rotate the data keys that encrypt secrets. Once every node has the new key, all secrets are re-encrypted and the old keys are removed. " +
			"Rotation runs in the background without downtime and resumes after a restart. Use 'system data-keys' to check its progress.",
		Example: command.Examples(command.Example("Rotate the data keys", "system rotate-data-keys --reason 'a backup was stolen'"),
			command.Example("Print the result as JSON", "system rotate-data-keys --reason 'a year has passed' -o json")),
	}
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
		out, err := o.RotateDataKeys(cmd.Context(), v1.RotateDataKeys{Reason: *reason}, client.WithKey(key))
		return command.Changed(a, "system", "", "rotate-data-keys", key, dataKeysListing, out, err)
	}
	return cmd
}
