package cli

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// S3: vm delete -l app=x --filter "" deleted every VM with the label.
func TestEmptyFilterDoesNotWidenADelete(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.wantChange("vm", "delete", "-l", "app=x", "--yes")
	c.wantRefusal("--filter is empty", "vm", "delete", "-l", "app=x", "--filter", "", "--yes")
	c.wantRefusal("--filter is empty", "vm", "delete", "--filter", "", "--yes")
}

// S3: vm delete a --project "" deleted the VM in the project of HCP_PROJECT.
func TestEmptyProjectDoesNotRedirectADelete(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.wantChange("vm", "delete", "a", "--yes")
	c.wantRefusal("--project is empty", "vm", "delete", "a", "--project", "", "--yes")
	c.wantRefusal("--project is empty", "-p", "", "vm", "rm", "a", "--yes")
}

// S3: --cluster lab:$POOL with an unset variable added the whole cluster to the zone.
func TestEmptyPoolDoesNotWidenAZone(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.wantChange("zone", "create", "z", "--region", "r", "--cluster", "lab:fast=2")
	for _, member := range []string{"lab:", "lab:=2"} {
		c.wantRefusal("--cluster must be name[:pool]", "zone", "create", "z", "--region", "r", "--cluster", member)
	}
}

// S3: HCP_PROJECT=$UNSET sent a change to the project of the current context.
func TestEmptyVariableDoesNotRedirectAChange(t *testing.T) {
	t.Parallel()
	for _, name := range []string{command.EnvProject, command.EnvServer, command.EnvContext, command.EnvConfig} {
		c := newChangeRecorder(t)
		delete(c.env, command.EnvServer)
		delete(c.env, command.EnvProject)
		c.env[name] = ""
		c.wantRefusal(name+" is set but empty", "vm", "delete", "a", "--yes")
		c.wantChange("vm", "delete", "a", "--yes", "--context", "prod")
		c.wantChange("context", "use", "other")
		c.hcpctl("vm", "list").expect(t, 0, "web-1", "")
	}
}

func TestEmptyVariableMeansUnsetWhereItRedirectsNothing(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.env[command.EnvContext], c.env[command.EnvConfig], c.env[command.EnvTokenFile] = "", "", ""
	c.wantChange("vm", "start", "a")
	c.env[command.EnvProject] = ""
	c.wantChange("vm", "start", "a", "--project", "demo")
	c.wantChange("org", "create", "acme")
	c.stdin = "token"
	c.hcpctl("login", "--token-stdin", "--context", "prod").expect(t, 0, "prod", "")
	c.env[command.EnvServer], c.env[command.EnvToken] = "", ""
	if changes := c.wantChange("vm", "start", "a"); !slices.Contains(changes, "POST /v1/projects/demo/vms/a/start") {
		t.Errorf("changes with a cleared environment: %q", changes)
	}
}

func TestEmptyValuesThatNameNoOtherTargetStillWork(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.wantChange("role-binding", "create", "bob", "viewer", "--in-project", "demo", "--in-org", "")
	c.wantChange("vm", "start", "a", "--project", "", "--project", "demo")
	c.wantChange("vm", "update", "web-1", "--label", "backup=")
	c.wantChange("query", "-X", "DELETE", "/v1/ops/orgs/acme", "--project", "")
	c.hcpctl("query", "/v1/projects/{project}/vms", "-X", "", "--project", "").expect(t, 0, "web-1", "")
	c.stdin = "q\n"
	c.hcpctl("ui", "--plain", "--read-only", "--project", "").expect(t, 0, "", "")
	delete(c.env, command.EnvProject)
	c.wantChange("context", "add", "new", "--project", "", "--token-file", "")
	c.stdin = "token"
	c.wantChange("login", "--token-stdin", "--context", "new", "--project", "")
}

func TestReadsAcceptEmptyValues(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.hcpctl("vm", "list", "--project", "", "--filter", "", "--zone", "", "--server", "").expect(t, 0, "web-1", "")
	for _, cmd := range leaves(testRoot(t)) {
		// An empty --project must not run a command on another VM, or with the secrets of another project.
		if !isReadOnlyCommand(cmd) || commandName(cmd) == "vm ssh" || commandName(cmd) == "secret exec" {
			continue
		}
		if cmd.Flags().Lookup("idempotency-key") != nil {
			t.Errorf("%s takes an idempotency key, so it is not a read", cmd.CommandPath())
		}
		a := command.NewApp(command.Program{Env: command.Environment{}, Kinds: walkedKinds()})
		a.Services = services()
		for _, f := range textFlags(cmd) {
			a.Args = append(a.Args, "--"+f.Name, "")
		}
		if err := a.CheckEmpty(command.Invocation{Command: commandName(cmd), Flags: cmd.Flags()}); err != nil {
			t.Errorf("%s: %v", cmd.CommandPath(), err)
		}
	}
}

func TestANewCommandRefusesEmptyValuesByDefault(t *testing.T) {
	t.Parallel()
	a := command.NewApp(command.Program{Env: command.Environment{}, IO: command.Streams{Out: io.Discard, Err: io.Discard}})
	cmd := &cobra.Command{Use: "evacuate", Run: func(*cobra.Command, []string) { t.Error("the command ran") }}
	cmd.Flags().String("host", "", "")
	a.AddEmptyCheck(cmd)
	root := newRoot(a)
	root.AddCommand(cmd)
	a.Args = []string{"evacuate", "--host", ""}
	root.SetArgs(a.Args)
	if err := root.Execute(); err == nil || !strings.Contains(err.Error(), "--host is empty") {
		t.Errorf("got %v", err)
	}
}
