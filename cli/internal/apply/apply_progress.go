package cli

import (
	"fmt"
	"io"
	"sync"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// manyChanges is from how many on their jobs are counted, and not shown one by one: more
// lines than a screen has cannot be painted anew.
const manyChanges = 12

func (a *app) newApplyProgress(mode string, changes []manifest.Change) progress {
	working := 0
	for _, c := range changes {
		if c.Busy != "" || len(c.Steps) > 0 {
			working++
		}
	}
	if mode != progressAuto || working < manyChanges || !a.isForPeople() {
		return a.newProgress(mode)
	}
	return &countProgress{w: a.io.Err, live: a.term.err && !a.term.dumb, ended: map[hcp.JobID]bool{}}
}

// countProgress counts jobs on one line; where that cannot be painted anew it writes one
// after each 50 that have ended.
type countProgress struct {
	mu             sync.Mutex
	w              io.Writer
	live           bool
	ended          map[hcp.JobID]bool // false: at work
	done, failed   int
	lined          int // jobs that had ended at the last line
	told, noticing string
}

func (p *countProgress) update(j hcp.JobView) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended[j.ID] {
		return
	}
	p.ended[j.ID] = j.State.Final()
	if j.State.Final() {
		p.done++
		if j.State != hcp.JobSucceeded {
			p.failed++
		}
	}
	p.tell()
}

func (p *countProgress) tell() {
	text := fmt.Sprintf("%d jobs running, %d done", len(p.ended)-p.done, p.done)
	if p.failed > 0 {
		text += fmt.Sprintf(", %d of them failed", p.failed)
	}
	text += p.noticing
	switch {
	case text == p.told:
	case p.live:
		fmt.Fprintf(p.w, "\r\x1b[2K%s", printable(text))
	case p.done >= p.lined+50 || p.noticing != "":
		p.lined = p.done
		fmt.Fprintln(p.w, printable(text))
	}
	p.told = text
}

func (p *countProgress) notice(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noticing = "; " + text
	p.tell()
	p.noticing = ""
}

func (p *countProgress) close() {
	if p.live && p.told != "" {
		fmt.Fprintln(p.w)
	}
}
