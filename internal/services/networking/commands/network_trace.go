package commands

import (
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func networkTrace(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "trace --from VM --to VM_OR_ADDRESS --port PROTOCOL/PORT", Short: "Say whether a connection is allowed, or what stops it",
		Args: a.WantArgs(0, 0, ""),
		Long: "Follow the first packet of a connection through the project's security groups, routes, peerings, load balancers and " +
			"floating IPs. The first line has the verdict, which is allowed, blocked or unknown, and does not affect the exit code. " +
			"No packet is sent, so a guest's own firewall and servers are not checked.",
		Example: command.Examples(
			command.Example("Check a connection between two VMs", "network trace --from web-1 --to db-1 --port tcp/5432"),
			command.Example("Check a connection from the Internet", "network trace --from 198.51.100.7 --to 203.0.113.20 --port tcp/443")),
	}
	from := cmd.Flags().String("from", "", "the VM that connects, or an IP address behind a route, in a peer or on the Internet (required)")
	to := cmd.Flags().String("to", "", "the VM or IP address that it connects to (required)")
	port := cmd.Flags().String("port", "", "the protocol and port, such as tcp/443, udp/53, icmp, icmp/3 or esp (required)")
	a.CompleteFlag(cmd, "from", a.VMNames)
	a.CompleteFlag(cmd, "to", a.VMNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *from == "" || *to == "" || *port == "" {
			return failure.Usage("missing_flag", "network trace needs --from, --to and --port, as in --from web-1 --to db-1 --port tcp/5432")
		}
		p, err := a.ProjectFor(*from)
		if err != nil {
			return err
		}
		result, err := p.TraceNetwork(cmd.Context(), *from, *to, *port)
		if err != nil {
			return err
		}
		if a.IsDocument() {
			return a.PrintDocument(result)
		}
		for _, caveat := range result.Caveats {
			a.Warn("the real result may differ, because " + caveat)
		}
		return a.Write([]byte(traceText(result)))
	}
	return cmd
}

func traceText(t v1.NetworkTrace) string {
	lines := []string{string(t.Verdict) + ": " + t.Message}
	for _, step := range t.Steps {
		lines = append(lines, "  "+step)
	}
	if t.Hint != "" {
		lines = append(lines, "Hint: "+t.Hint)
	}
	for i, line := range lines {
		lines[i] = display.Printable(line) + "\n"
	}
	return strings.Join(lines, "")
}
