// Package commands has the hand-written hcpctl commands for Kubernetes.
package commands

import (
	"encoding/json"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{Kinds: map[string]command.KindAdditions{"k8s-cluster": {
		Commands: func(k command.Kind) []*cobra.Command {
			return []*cobra.Command{kubeconfigCommand(k), execCredentialCommand(k)}
		},
	}}}
}

type object = map[string]any

const execAPI = "client.authentication.k8s.io/v1"

// renewAfter is a minute less than a certificate lasts.
const renewAfter = 4 * time.Minute

func execCredentialCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "exec-credential CLUSTER", Short: "Print short-lived credentials as kubectl reads them", Args: k.App.WantArgs(1, 1, k.Noun),
		Long:              "Print short-lived credentials as an ExecCredential. The context that kubeconfig adds runs this command.",
		Example:           command.Examples(k.ExampleFor("Print the credentials", "exec-credential")),
		ValidArgsFunction: k.App.CompleteOne(k.Names),
		RunE: func(cmd *cobra.Command, args []string) error {
			var got struct {
				Certificate string `json:"client_certificate"`
				Key         string `json:"client_key"`
			}
			// kubectl compares this with the local clock, which may differ from the server's.
			renewAt := k.App.Clock.Now().Add(renewAfter).UTC().Truncate(time.Second)
			clusters, err := k.Resources(args[0])
			if err == nil {
				err = clusters.Read(cmd.Context(), args[0], "credentials", &got)
			}
			if err != nil {
				return err
			}
			return json.NewEncoder(k.App.IO.Out).Encode(object{"apiVersion": execAPI, "kind": "ExecCredential", "status": object{
				"clientCertificateData": got.Certificate,
				"clientKeyData":         got.Key,
				"expirationTimestamp":   renewAt,
			}})
		},
	}
}
