package membertest

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

// ByHandPort is where the second server of Throughput listens.
const ByHandPort = "9999"

// Throughput is a section of make bench, which reads the lines that it prints. setUp starts the same software by hand in the same
// machines, with the user admin and TLS, and returns the address of its primary. Short runs alternate, so that a change in the
// machine's speed affects both sides.
func Throughput(t *testing.T, engine contract.Engine, connect Connect, setUp func(*Group) (address string)) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	g := NewGroup(t, engine, connect, 3)
	g.Create()
	g.each("ip", "netns", "exec", "tenant", "nft",
		"insert rule inet tenant input tcp dport "+ByHandPort+" accept; insert rule inet tenant output tcp sport "+ByHandPort+" accept")
	byHand := g.Login(Login{Host: setUp(g)})
	byHand.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return g.Dial(ctx, network, net.JoinHostPort(byHand.Host, ByHandPort))
	}
	managed, plain := g.sessions(g.Login(Login{})), g.sessions(byHand)
	var row atomic.Int64
	for range 40 {
		fmt.Println("sample: managed", g.rate(managed, &row))
		g.each("systemctl", "freeze", "hcp-agent") // Only the managed side pays for it.
		fmt.Println("sample: by-hand", g.rate(plain, &row))
		g.each("systemctl", "thaw", "hcp-agent")
	}
	const peakMiB = `awk '/VmHWM/ {print $2 / 1024}' /proc/$(systemctl show -P MainPID hcp-agent)/status`
	for _, m := range g.Members {
		fmt.Println("sample: agent", m.Run("exec", "sh", "-c", peakMiB))
	}
}

func (g *Group) each(command ...string) {
	for _, m := range g.Members {
		m.Run("exec", command...)
	}
}

func (g *Group) sessions(l Login) (clients []Client) {
	g.Eventually("eight sessions", func() bool {
		c, err := g.connect(g.T.Context(), l)
		if err == nil {
			g.T.Cleanup(c.Close)
			if c.Prepare(g.T.Context()) == nil {
				clients = append(clients, c)
			}
		}
		return len(clients) == 8
	})
	return clients
}

// rate returns commits per second.
func (g *Group) rate(clients []Client, row *atomic.Int64) float64 {
	clk, first := clock.Real(), row.Load()
	began := clk.Mono()
	var running sync.WaitGroup
	for _, c := range clients {
		running.Go(func() {
			for clk.Mono()-began < 3*time.Second {
				if err := c.Insert(g.T.Context(), int(row.Add(1))); err != nil {
					g.T.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	return float64(row.Load()-first) / (clk.Mono() - began).Seconds()
}
