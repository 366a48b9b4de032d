package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"

	"github.com/lotuscloud/hcp/drivers/sim"
)

// runSim is `hcpd sim`: the simulated hypervisor as a process of its own.
func runSim(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("hcpd sim", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	listen := flags.String("listen", "127.0.0.1:9000", "listen address; port 0 picks a free port")
	data := flags.String("data", "", "directory for the simulator's state; if empty, state is kept in memory")
	ready := flags.String("ready-file", "", "write the URL to this file once the simulator is ready")
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			fmt.Fprintln(stdout, "hcpd sim runs a simulated hypervisor; register its URL as a cluster with driver sim.")
			flags.SetOutput(stdout)
			flags.PrintDefaults()
			return nil
		}
		return usageError{fmt.Errorf("%w; see hcpd sim --help", err)}
	}
	if flags.NArg() > 0 {
		return usageError{fmt.Errorf("unexpected argument %q for hcpd sim", flags.Arg(0))}
	}
	cfg := sim.ServeConfig{Listen: *listen, Ready: func(url string) {
		fmt.Fprintln(stdout, url)
		if *ready != "" {
			if err := writeReadyFile(*ready, []byte(url+"\n"), stdout, stderr); err != nil {
				fmt.Fprintln(stderr, "hcpd sim: cannot write the ready file:", err)
			}
		}
	}}
	cfg.Data = *data
	cfg.Log = slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	captureLibraryLogs(stderr, cfg.Log)
	watchOutput(stderr, slog.New(slog.NewTextHandler(stderr, nil)))
	return sim.Serve(ctx, cfg)
}
