// Command hcpd is the control plane. It only wires: what it starts, and in which
// order, stands in serve.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/adrg/xdg"
	_ "golang.org/x/crypto/x509roots/fallback" // where the system has no authorities, as in an image with nothing but hcpd

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/services"
)

func main() {
	tuneGC()
	var stdout, stderr io.Writer = os.Stdout, os.Stderr
	flush := func() {}
	if isDaemon(os.Args[1:]) {
		output := openDaemonOutput()
		stdout, stderr, flush = output.stdout, output, output.flush
	}
	defer flush() // runs only on a panic, whose last log lines matter most
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Environ(), stdout, stderr)
	stop()
	code := exit(err, stderr)
	flush()
	os.Exit(code)
}

// usageError is wrong input on the command line, in a file or in the environment.
type usageError struct{ error }

func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	// These two have a help of their own; that of hcpd tells of all others.
	if len(args) > 1 && args[0] != "sim" && args[0] != "backup" && slices.ContainsFunc(args, func(a string) bool { return a == "--help" || a == "-h" }) {
		args = []string{"help"}
	}
	if len(args) > 0 {
		switch args[0] {
		case "sim":
			return runSim(ctx, args[1:], stdout, stderr)
		case "version", "--version":
			_, err := fmt.Fprintln(stdout, "hcpd", programVersion())
			return err
		case "help":
			args = []string{"--help"}
		case "backup":
			return runBackup(ctx, args[1:], environ, stdout, stderr)
		case "restore":
			cfg, err := load(args[1:], environ, stderr, "config", "store")
			if errors.Is(err, flag.ErrHelp) {
				usage(stdout)
				return nil
			}
			if err != nil {
				return err
			}
			return runRestore(ctx, cfg, stdout, stderr)
		case "key":
			return runKey(args[1:], environ, stdout, stderr)
		case "config":
			return runConfig(args[1:], environ, stdout, stderr)
		case "init":
			return runInit(args[1:], stdout)
		case "new-key":
			return runNewKey(args[1:], stdout)
		case "health":
			return runHealth(ctx, args[1:], environ, stdout, stderr)
		}
	}
	cfg, err := load(args, environ, stderr, "config")
	if errors.Is(err, flag.ErrHelp) {
		usage(stdout)
		return nil
	}
	if err != nil {
		return err
	}
	return serve(ctx, cfg, services.All(), stdout, stderr)
}

func defaultConfig() config.Config {
	return config.Default(filepath.Join(xdg.DataHome, "hcp")).With(services.Settings())
}

func load(args, environ []string, stderr io.Writer, nonEmpty ...string) (config.Config, error) {
	defaults := defaultConfig()
	cfg, err := config.Load(defaults, args, environ, func(w string) { fmt.Fprintln(stderr, "hcpd: warning:", w) }, nonEmpty...)
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		return cfg, usageError{err}
	}
	return cfg, err
}

func usage(w io.Writer) {
	fmt.Fprint(w, `hcpd is the compute control plane of LotusCloud.

  hcpd [flags]               run a node, by default with embedded SQLite
  hcpd --dev                 run a node with sample tokens, projects and a simulated hypervisor
  hcpd sim [flags]           run a simulated hypervisor as a separate process
  hcpd backup create|verify|restore FILE [flags]
                             back up or restore HCP; see hcpd backup --help
  hcpd key export FILE [flags]
                             write a copy of the master key, without which no backup can be restored
  hcpd restore [flags]       mark a database restored with other tools, so that hcpd starts in observe mode
  hcpd init FILE [flags]     write a commented configuration file from the given flags
  hcpd config print [flags]  show the effective configuration with a description of each key
  hcpd config check [flags]  validate the configuration and the files that it refers to
  hcpd new-key FILE          create a master key file before the first start, for nodes that share a database
  hcpd health [live] [flags] check the readiness or liveness of the local hcpd
  hcpd version

Flags and their defaults (each is also a configuration key and an environment variable):
  --config FILE                    path of the configuration file (hcp.yaml)
`)
	config.Usage(w, defaultConfig())
}

// exit turns an error into what a person reads, and the exit code.
func exit(err error, stderr io.Writer) int {
	if err == nil || errors.Is(err, context.Canceled) {
		return hcp.ExitOK
	}
	if u, ok := errors.AsType[usageError](err); ok {
		fmt.Fprintln(stderr, "hcpd:", u.error)
		return hcp.ExitUsage
	}
	if e, ok := errors.AsType[*hcp.Error](err); ok {
		fmt.Fprintln(stderr, "hcpd:", e.Message)
		if e.Hint != "" {
			fmt.Fprintln(stderr, "Try: ", e.Hint)
		}
		if e.Err != nil {
			fmt.Fprintln(stderr, "Cause:", e.Err)
		}
		return e.Code.Entry().Exit
	}
	fmt.Fprintln(stderr, "hcpd:", err)
	return hcp.ExitFailed
}
