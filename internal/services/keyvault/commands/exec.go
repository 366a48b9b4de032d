package commands

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"maps"
	"os/exec"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// These are the exit codes of a shell for the same problems.
const exitCannotRun, exitNoCommand = 126, 127

const execLong = `Run a command with secrets in its environment. Without --env, --secret and --label, it gets all secrets of the project.

A secret whose value is a JSON object gives one variable for each field, and any other secret gives one variable. The names are
in upper case, with _ for other characters than letters and digits, so db-password sets DB_PASSWORD. Only --env can set a
variable that controls how programs run, such as PATH or LD_PRELOAD.

The command is not started if a read fails, two secrets give the same variable, or a value has a NUL byte. It gets
standard input and signals, and its exit code is that of hcpctl. It does not get HCP_TOKEN and HCP_TOKEN_FILE.`

type execFlags struct {
	assignments, secrets, labels []string
	keepsToken                   bool
}

func execCommand(k command.Kind) *cobra.Command {
	var flags execFlags
	cmd := &cobra.Command{
		Use: "exec [flags] -- COMMAND [ARGUMENT...]", Short: "Run a command with secrets in its environment", Long: execLong,
		Example: command.Examples(command.Example("Pass all secrets of the project", "secret exec -- ./server"),
			command.Example("Pass the secrets with a label", "secret exec -l app=shop -- ./server"),
			command.Example("Pass one field of version 3", "secret exec --env 'PGPASSWORD=db@3#password' -- psql")),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || cmd.ArgsLenAtDash() != 0 { // Otherwise hcpctl would take some of the command's flags for its own.
				return failure.Usage("missing_argument", "%s requires --, followed by the command", cmd.CommandPath()).
					WithTry(k.App.CommandLine("secret", "exec", "--help"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return flags.run(cmd.Context(), k, args) },
	}
	cmd.Flags().StringArrayVar(&flags.assignments, "env", nil, "set one variable, as VAR=SECRET[@VERSION][#FIELD] (repeatable)")
	cmd.Flags().StringArrayVar(&flags.secrets, "secret", nil, "pass a secret under derived names, as SECRET[@VERSION] (repeatable)")
	cmd.Flags().StringArrayVarP(&flags.labels, "label", "l", nil, "pass the secrets with this label, as key=value (repeatable)")
	cmd.Flags().BoolVar(&flags.keepsToken, "keep-token", false, "leave HCP_TOKEN and HCP_TOKEN_FILE in the command's environment")
	k.App.CompleteFlag(cmd, "secret", k.Names)
	return cmd
}

func (f execFlags) run(ctx context.Context, k command.Kind, args []string) error {
	program := exec.Command(args[0], args[1:]...)
	if program.Err != nil {
		return notStarted(args[0], program.Err)
	}
	sources, err := f.sources(ctx, k)
	if err != nil {
		return err
	}
	values, err := readAll(ctx, k, sources)
	if err != nil {
		return err
	}
	variables, err := variablesOf(sources, values)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	err = k.App.Become(program, f.environment(k.App.Env, variables))
	if errno, isErrno := errors.AsType[syscall.Errno](err); isErrno {
		return notStarted(args[0], errno)
	}
	return err
}

func (f execFlags) sources(ctx context.Context, k command.Kind) ([]source, error) {
	sources, err := parseSources(f.assignments, f.secrets)
	if err != nil || len(sources) > 0 && len(f.labels) == 0 {
		return sources, err
	}
	labels, err := command.ParseSelector("label", f.labels)
	if err != nil {
		return nil, err
	}
	selected, err := k.List(ctx, client.ListResources{Labels: labels, OrderBy: "name"}, 0)
	if err != nil {
		return nil, k.App.About(k.Name, "", "list").Failed(err)
	}
	if len(selected) == 0 {
		return nil, &failure.Error{Code: hcp.CodeNotFound, Reason: "no_secrets", Message: "no secrets were found, so the command was not started",
			Hint: "check the project and the labels", Try: k.App.CommandLine("secret", "list", "-o", "wide")}
	}
	for _, r := range selected {
		// A secret that a flag names is passed only in that way, which is how one with a reserved name gets another.
		if !slices.ContainsFunc(sources, func(s source) bool { return s.secret == r.Name || s.secret == r.ID }) {
			sources = append(sources, source{secretVersion: secretVersion{secret: r.Name}})
		}
	}
	return sources, nil
}

// readAll reads each version once, so that two fields of a secret never come from different versions.
func readAll(ctx context.Context, k command.Kind, sources []source) (map[secretVersion]secretValue, error) {
	values := map[secretVersion]secretValue{}
	for _, s := range sources {
		if _, isRead := values[s.secretVersion]; isRead {
			continue
		}
		p, err := k.App.ProjectFor(s.secret)
		if err != nil {
			return nil, err
		}
		out, err := p.SecretValue(ctx, s.secret, s.version)
		value, decodeErr := base64.StdEncoding.DecodeString(out.ValueBase64)
		if err := cmp.Or(err, decodeErr); err != nil {
			return nil, k.App.About(k.Name, s.secret, "exec").Failed(err)
		}
		values[s.secretVersion] = secretValue{out.Name, value}
	}
	return values, nil
}

func (f execFlags) environment(inherited command.Environment, variables map[string]string) command.Environment {
	dropped := map[string]bool{command.EnvToken: !f.keepsToken, command.EnvTokenFile: !f.keepsToken}
	dropped["VAULT_TOKEN"] = !f.keepsToken && inherited["VAULT_TOKEN"] == inherited[command.EnvToken]
	for name := range variables {
		dropped[foldCase(name)] = true
	}
	env := maps.Clone(inherited)
	maps.DeleteFunc(env, func(name, _ string) bool { return dropped[foldCase(name)] })
	maps.Copy(env, variables)
	return env
}

func notStarted(program string, cause error) error {
	f := &failure.Error{Code: hcp.CodeInvalidRequest, Reason: "command_failed", Exit: exitCannotRun,
		Message: "cannot run " + program + ": " + cause.Error(), Hint: "check the command's path and permissions"}
	if errors.Is(cause, exec.ErrNotFound) || errors.Is(cause, syscall.ENOENT) {
		f.Exit = exitNoCommand
	}
	return f
}
