package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

const heartbeat = 20 * time.Second

// stage is the progress of one suite.
type stage struct {
	name      string
	total     int // tests
	done      atomic.Int64
	began     time.Duration
	wall, cpu time.Duration
	result    string // empty while it runs
	note      string
	failure   error
}

// charge adds the CPU time of an ended process and of the descendants that it waited for.
func (s *stage) charge(state *os.ProcessState) {
	if state != nil {
		s.cpu += state.UserTime() + state.SystemTime()
	}
}

// progress prints what the suites are doing.
type progress struct {
	out   io.Writer
	clock clock.Clock

	mu     sync.Mutex
	stages []*stage
}

func newProgress(out io.Writer, c clock.Clock) *progress { return &progress{out: out, clock: c} }

func (p *progress) printf(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = fmt.Fprintf(p.out, "==> "+format+"\n", args...) // A closed terminal does not change the result.
}

// start prints the running stages at each heartbeat, until stop is called.
func (p *progress) start() (stop func()) {
	ticks, stopTicks := p.clock.NewTicker(heartbeat)
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-ticks:
				p.printf("running: %s", p.running())
			case <-stopped:
				return
			}
		}
	}()
	return func() {
		stopTicks()
		close(stopped)
	}
}

func (p *progress) running() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var parts []string
	for _, s := range p.stages {
		switch {
		case s.result != "":
		case s.total == 0:
			parts = append(parts, fmt.Sprintf("%s (%v)", s.name, p.elapsed(s)))
		default:
			parts = append(parts, fmt.Sprintf("%s (%d of %d tests, %v)", s.name, s.done.Load(), s.total, p.elapsed(s)))
		}
	}
	if parts == nil {
		return "the comparison with recorded passes"
	}
	return strings.Join(parts, ", ")
}

func (p *progress) elapsed(s *stage) time.Duration {
	return (p.clock.Mono() - s.began).Round(time.Second)
}

func (p *progress) add(s *stage) *stage {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stages = append(p.stages, s)
	return s
}

func (p *progress) begin(name string, total int) *stage {
	p.printf("%s: started", name)
	return p.add(&stage{name: name, total: total, began: p.clock.Mono()})
}

func (p *progress) skip(name, reason string) {
	p.printf("%s: skipped, because %s", name, reason)
	p.add(&stage{name: name, result: "skipped", note: reason})
}

func (p *progress) end(s *stage, failure error) {
	result := "passed"
	if failure != nil {
		result = "FAILED"
	}
	p.mu.Lock()
	s.wall, s.result, s.failure = p.elapsed(s), result, failure
	p.mu.Unlock()
	p.printf("%s: %s after %v", s.name, result, s.wall)
}

// summary lists the result and the times of each stage, and then why stages failed.
func (p *progress) summary() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	const row = "%-14s %-8s %7s %7s  %s"
	lines := []string{"", fmt.Sprintf(row, "STAGE", "RESULT", "WALL", "CPU", "NOTE")}
	for _, s := range p.stages {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf(row, s.name, s.result, seconds(s.wall), seconds(s.cpu), s.note)))
	}
	for _, s := range p.stages {
		if s.failure != nil {
			lines = append(lines, "", s.name+": "+strings.TrimSpace(s.failure.Error()))
		}
	}
	return []byte(strings.Join(lines, "\n") + "\n")
}

func seconds(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}
