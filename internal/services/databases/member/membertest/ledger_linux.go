package membertest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

// callLimit is how long a client waits for an answer before it connects again.
const callLimit = 10 * time.Second

// As runs work in a session of its own, whose login Group.Login completes.
func (g *Group) As(l Login, work func(Client, context.Context) error) error {
	ctx, cancel := context.WithTimeout(g.T.Context(), callLimit)
	defer cancel()
	c, err := g.connect(ctx, g.Login(l))
	if err != nil {
		return err
	}
	defer c.Close()
	return work(c, ctx)
}

// Insert adds the next row, and logs it if it is acknowledged.
func (g *Group) Insert(c Client, ctx context.Context) error { //nolint:revive // As takes the methods of Client too.
	g.LastRow++
	err := c.Insert(ctx, g.LastRow)
	if err == nil {
		g.Acknowledged = append(g.Acknowledged, g.LastRow)
	}
	return err
}

// burst returns the number of acknowledged commits.
func (g *Group) burst() (count int) {
	_ = g.As(Login{}, func(c Client, ctx context.Context) (err error) { // The caller tries again.
		for ; count < 50; count++ {
			if err := g.Insert(c, ctx); err != nil {
				return err
			}
		}
		return nil
	})
	return count
}

// Write reconnects as an application would, until 50 more commits are acknowledged.
func (g *Group) Write() {
	g.T.Helper()
	count := 0
	g.Eventually("commits to succeed", func() bool {
		count += g.burst()
		return count >= 50
	})
}

// UnderLoad runs work while a client writes. progress waits until 100 more commits are acknowledged.
func (g *Group) UnderLoad(work func(progress func())) {
	var count atomic.Int64
	var isOver atomic.Bool
	var writer sync.WaitGroup
	defer writer.Wait()
	defer isOver.Store(true)
	writer.Go(func() {
		for !isOver.Load() {
			agenttest.Poll(func() bool {
				n := g.burst()
				count.Add(int64(n))
				return n > 0 || isOver.Load()
			})
		}
	})
	work(func() {
		goal := count.Load() + 100
		g.Eventually("commits to succeed", func() bool { return count.Load() >= goal })
	})
}

// Rows returns the ledger of a host, sorted.
func (g *Group) Rows(host string) (rows []int) {
	g.T.Helper()
	g.Eventually("the ledger of "+host, func() bool {
		return nil == g.As(Login{Host: host}, func(c Client, ctx context.Context) (err error) {
			rows, err = c.Rows(ctx)
			return err
		})
	})
	slices.Sort(rows)
	return rows
}

// CheckLedger requires every acknowledged row.
func (g *Group) CheckLedger() {
	g.T.Helper()
	rows := g.Rows(agenttest.PrimaryAddress)
	for _, n := range g.Acknowledged {
		if _, has := slices.BinarySearch(rows, n); !has {
			g.T.Fatalf("row %d was acknowledged and is lost", n)
		}
	}
}

// Steps runs scenarios that share the group, and checks the client's log after each.
func (g *Group) Steps(steps ...func(*Group)) {
	for i, step := range steps {
		g.Write()
		step(g)
		g.Write()
		g.CheckLedger()
		g.T.Logf("%s: step %d kept all %d acknowledged commits", clock.Real().Now().Format(time.TimeOnly), i+1, len(g.Acknowledged))
	}
}
