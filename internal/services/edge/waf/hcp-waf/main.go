// Command hcp-waf serves package waf to HAProxy, on the Unix socket that its argument names.
package main

import (
	"errors"
	"log/slog"
	"net"
	"os"

	"github.com/dropmorepackets/haproxy-go/spop"
	"golang.org/x/net/netutil"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/edge/waf"
)

// maxConnections bounds the memory in a flood. Each waiting request has a connection, with a buffer of 64 KiB.
const maxConnections = 512

func main() {
	slog.Error("the WAF has stopped", "error", serve(os.Args[1:]))
	os.Exit(1)
}

func serve(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: hcp-waf SOCKET")
	}
	inspector, err := waf.NewInspector()
	if err != nil {
		return err
	}
	listener, err := net.Listen("unix", args[0])
	if err != nil {
		return err
	}
	// A verdict is no secret, whereas a group in common with HAProxy could read its keys.
	if err := os.Chmod(args[0], 0o666); err != nil {
		return err
	}
	if err := notifySystemd(); err != nil {
		return err
	}
	agent := spop.Agent{Handler: waf.Handler{Inspector: inspector, Clock: clock.Real(), Log: slog.Default()}}
	return agent.Serve(waf.Listener{Listener: netutil.LimitListener(listener, maxConnections)})
}

func notifySystemd() error {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	_, err = conn.Write([]byte("READY=1"))
	return errors.Join(err, conn.Close())
}
