package chaos

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// viewers are people who each have the serial line of one VM open, all the time, through
// whichever node answers: what they type comes back, and nothing else does.
type viewers struct {
	tr *traffic

	mu     sync.Mutex
	heard  map[string]time.Duration // by cluster: when a line last gave back what was typed
	opened int
}

// typedFor is how long a line may take to give back what was typed before its viewer
// leaves and asks another node.
const typedFor = 5 * time.Second

// startViewers opens the lines of the updaters' VMs on the first so many hypervisors.
func (a *attack) startViewers(sims int) *viewers {
	v := &viewers{tr: a.traffic, heard: map[string]time.Duration{}}
	for i, s := range a.plane.Sims[:sims] {
		v.heard[s.Cluster] = 0
		a.work.Go(func() {
			for at := i; !a.stopped.Load(); at++ {
				v.look(a.plane.Nodes[at%len(a.plane.Nodes)], s.Cluster, fmt.Sprintf("updater-%d", i))
				harness.Pause(100 * time.Millisecond)
			}
		})
	}
	return v
}

// look has one line open until it breaks, or the traffic ends.
func (v *viewers) look(at *harness.Node, cluster, vm string) {
	ctx, cancel := context.WithCancel(v.tr.ctx)
	defer cancel()
	c, err := client.New(at.URL, v.tr.plane.Ready.Token, client.WithRetries(0),
		client.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: at.Host.Dial, DisableKeepAlives: true}}))
	if err != nil {
		v.tr.complain("%v", err)
		return
	}
	asked := time.AfterFunc(typedFor, cancel)
	p := c.Project(v.tr.plane.Ready.Project)
	con, err := p.OpenConsole(ctx, vm, hcp.ConsoleSerial)
	if err != nil {
		return // the node is what is broken just now
	}
	line, err := p.DialConsole(ctx, con)
	if err != nil || !asked.Stop() {
		return
	}
	defer line.Close()
	if !reads(line, "simulated VM: your input is echoed back\r\n") {
		return
	}
	v.mu.Lock()
	v.opened++
	v.mu.Unlock()
	for n := 0; !v.tr.stopped.Load(); n++ {
		typed := fmt.Sprintf("%s %s %d\r", cluster, con.ID, n)
		began := v.tr.now()
		if _, err := line.Write([]byte(typed)); err != nil {
			return
		}
		back := make([]byte, len(typed)+1)
		_ = line.SetReadDeadline(time.Now().Add(typedFor))
		if _, err := io.ReadFull(line, back); err != nil {
			return
		}
		if string(back) != typed+"\n" {
			v.tr.complain("the line of %s gave %q back for %q", vm, back, typed)
			return
		}
		v.mu.Lock()
		v.heard[cluster] = began
		v.mu.Unlock()
		harness.Pause(betweenUpdates)
	}
}

func reads(line net.Conn, want string) bool {
	got := make([]byte, len(want))
	_ = line.SetReadDeadline(time.Now().Add(typedFor))
	_, err := io.ReadFull(line, got)
	return err == nil && string(got) == want
}

// await waits until every line has given back what was typed after now.
func (v *viewers) await(bound time.Duration) {
	v.tr.t.Helper()
	from := v.tr.now()
	harness.Eventually(v.tr.t, bound, "every console is open", func() string {
		v.mu.Lock()
		defer v.mu.Unlock()
		for cluster, at := range v.heard {
			if at <= from {
				return "nothing from " + cluster
			}
		}
		return ""
	})
}

// judge demands that no hypervisor has a console open for viewers who are gone.
func (v *viewers) judge(t *testing.T) {
	t.Helper()
	for _, s := range v.tr.plane.Sims {
		harness.Eventually(t, 30*time.Second, s.Cluster+" has no open console", func() string {
			counts, err := s.Control.Counts(v.tr.plane.Context())
			if err != nil || counts.OpenConsoles > 0 {
				return fmt.Sprintf("%d are open (%v)", counts.OpenConsoles, err)
			}
			return ""
		})
	}
	fmt.Printf("%d consoles were opened meanwhile\n", v.opened)
}
