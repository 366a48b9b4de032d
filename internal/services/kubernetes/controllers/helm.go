package controllers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// Helm runs the helm program as an administrator of the cluster. Tenants see the text of its errors.
type Helm func(context.Context, HelmCommand) error

// HelmCommand is one run of helm.
type HelmCommand struct {
	Args       []string
	Input      string
	DNSServers []string
}

const (
	helmUnit     = "hcp-helm.service"
	helmResolver = "/run/hcp-helm-resolv.conf"
)

// helmSandbox confines a program that parses charts, and releases that the tenant can forge.
var helmSandbox = []string{
	"BindsTo=hcp-agent.service",
	"DynamicUser=yes",
	"NetworkNamespacePath=" + agent.Namespace,
	"BindReadOnlyPaths=" + helmResolver + ":/etc/resolv.conf",
	"InaccessiblePaths=" + agent.DataDir,
	"RestrictAddressFamilies=AF_INET AF_INET6",
	"RestrictNamespaces=yes",
	"CapabilityBoundingSet=",
	"SystemCallFilter=@system-service",
	"PrivateDevices=yes",
	"ProtectProc=invisible",
	"MemoryMax=512M",
	"OOMScoreAdjust=1000",
	"RuntimeMaxSec=15min",
	"TimeoutStopSec=2",
	"Environment=HOME=/tmp GOMEMLIMIT=256MiB GODEBUG=netdns=go KUBECONFIG=/run/credentials/" + helmUnit + "/kubeconfig",
}

// SandboxedHelm runs helm in a transient systemd unit. The kubeconfig must refer to no other file.
func SandboxedHelm(kubeconfig string) Helm {
	return func(ctx context.Context, command HelmCommand) error {
		var resolver []byte
		for _, server := range command.DNSServers {
			resolver = fmt.Appendln(resolver, "nameserver", server)
		}
		if err := os.WriteFile(helmResolver, resolver, 0o644); err != nil {
			return err
		}
		args := []string{"--unit=" + helmUnit, "--quiet", "--pipe", "--collect", "--property=LoadCredential=kubeconfig:" + kubeconfig}
		for _, property := range helmSandbox {
			args = append(args, "--property="+property)
		}
		args = append(args, "--", "helm")
		for _, arg := range command.Args {
			args = append(args, strings.ReplaceAll(arg, "$", "$$")) // systemd expands variables.
		}
		var output tail
		cmd := exec.CommandContext(ctx, "systemd-run", args...)
		cmd.Stdin, cmd.Stderr = strings.NewReader(command.Input), &output
		cmd.Cancel = func() error {
			return errors.Join(cmd.Process.Kill(), exec.Command("systemctl", "stop", helmUnit).Run())
		}
		err := cmd.Run()
		if err == nil {
			return nil
		}
		text := strings.Join(strings.Fields(string(output)), " ")
		if _, cause, ok := strings.Cut(text, "Error: "); ok {
			return errors.New(cause)
		}
		return fmt.Errorf("helm did not start, or ran out of memory or time (%w) %s", err, text)
	}
}

// tail keeps the end of a program's output.
type tail []byte

func (t *tail) Write(data []byte) (int, error) {
	all := append(*t, data...)
	*t = all[max(0, len(all)-64<<10):]
	return len(data), nil
}
