package apply

import (
	"fmt"
	"io"
	"sync"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// manyChanges is from how many on their jobs are counted, and not shown one by one: more
// lines than a screen has cannot be painted anew.
const manyChanges = 12

func newApplyProgress(a *command.App, mode string, changes []manifest.Change) command.Progress {
	working := 0
	for _, c := range changes {
		if c.Busy != "" || len(c.Steps) > 0 {
			working++
		}
	}
	if mode != command.ProgressAuto || working < manyChanges || !a.IsForPeople() {
		return a.NewProgress(mode)
	}
	return &countProgress{w: a.IO.Err, live: a.Term.Err && !a.Term.Dumb, ended: map[hcp.JobID]bool{}}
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

func (p *countProgress) Update(j hcp.JobView) {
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
		fmt.Fprintf(p.w, "\r\x1b[2K%s", display.Printable(text))
	case p.done >= p.lined+50 || p.noticing != "":
		p.lined = p.done
		fmt.Fprintln(p.w, display.Printable(text))
	}
	p.told = text
}

func (p *countProgress) Notice(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noticing = "; " + text
	p.tell()
	p.noticing = ""
}

func (p *countProgress) Close() {
	if p.live && p.told != "" {
		fmt.Fprintln(p.w)
	}
}
