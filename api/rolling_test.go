package api_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// balancer sends each new connection to the node that is ready, and leaves those
// that stand alone.
type balancer struct {
	ln     net.Listener
	target atomic.Pointer[string]
}

func newBalancer(t *testing.T, target string) *balancer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	b := &balancer{ln: ln}
	b.target.Store(&target)
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			in, err := ln.Accept()
			if err != nil {
				return
			}
			go b.carry(in)
		}
	}()
	return b
}

func (b *balancer) carry(in net.Conn) {
	defer in.Close()
	out, err := net.Dial("tcp", (*b.target.Load())[len("http://"):])
	if err != nil {
		return
	}
	defer out.Close()
	go func() {
		_, _ = io.Copy(out, in)
		_ = out.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(in, out)
}

// A node is stopped under load behind a balancer, as in an upgrade. No caller sees
// an error, no wait ends early, and a reader of events misses none and gets none
// twice.
func TestANodeIsStoppedUnderLoadAndNobodyNotices(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	lb := newBalancer(t, p.a.url)
	project := p.a.at("http://" + lb.ln.Addr().String()).client(p.a.token).Project("demo")
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()

	begin, _ := p.a.stream("/v1/projects/demo/events", p.a.token).next()
	publishing, published := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() {
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for publishing.Err() == nil {
			p.publish()
			<-tick.C
		}
	})
	defer background.Wait()
	defer published()

	// One waits from before the stop until after it.
	long, err := project.CreateVM(ctx, v1.CreateVM{Name: "long", Image: "debian", Flavor: "small"})
	must(t, err)
	waited := make(chan error, 1)
	background.Go(func() {
		j, err := project.WaitJob(ctx, string(long.JobID), nil)
		if err == nil && j.State != hcp.JobSucceeded {
			err = errors.New("the job is " + string(j.State))
		}
		waited <- err
	})

	const writers, each = 4, 60
	var made atomic.Int64
	// Half of the load comes from the stop on, and the last of each writer after it.
	draining, stopped := make(chan struct{}), make(chan struct{})
	hold := map[int]chan struct{}{each / 2: draining, each - 1: stopped}
	var mu sync.Mutex
	want := map[hcp.VMID]int{long.ResourceID: 1}
	var all sync.WaitGroup
	for i := range writers {
		all.Go(func() {
			for n := range each {
				if gate := hold[n]; gate != nil {
					select {
					case <-gate:
					case <-ctx.Done():
					}
				}
				a, err := project.CreateVM(ctx, v1.CreateVM{Name: fmt.Sprintf("vm-%d-%d", i, n), Image: "debian", Flavor: "small"})
				if err != nil {
					t.Errorf("create %d of writer %d: %v", n, i, err)
					return
				}
				made.Add(1)
				mu.Lock()
				want[a.ResourceID]++
				mu.Unlock()
				if _, err := project.GetVM(ctx, string(a.ResourceID)); err != nil {
					t.Errorf("what was made is not there: %v", err)
				}
			}
		})
	}
	got := map[hcp.VMID]int{}
	read := make(chan error, 1)
	go func() {
		read <- project.WatchEvents(ctx, client.WatchEvents{Cursor: begin.id}, func(r client.Received) error {
			if got[r.Event.VM]++; len(got) == writers*each+1 {
				return io.EOF
			}
			return nil
		})
	}()

	eventually(t, "there is load", func() bool { return made.Load() > 40 })
	lb.target.Store(&p.b.url) // readiness has turned red
	p.a.server.Drain()
	close(draining)
	must(t, p.a.shutdown(15*time.Second))
	close(stopped)
	all.Wait()
	p.a.finish(long.AcceptedView)
	if err := <-waited; err != nil {
		t.Errorf("the wait: %v", err)
	}
	if err := <-read; !errors.Is(err, io.EOF) {
		t.Errorf("the events: %v", err)
	}
	for vm, n := range want {
		if n != 1 || got[vm] != 1 {
			t.Errorf("%s was answered %d times and has %d events", vm, n, got[vm])
		}
	}
}
