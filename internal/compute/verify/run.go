// Package verify proves a driver on an operator's own cluster. It calls the driver directly and keeps no record: the
// IDs of everything that it creates follow from the job's ID, so any process can clean up. Start reading at Start.
package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// JobKind is the kind of the jobs that ask for runs.
const JobKind = v1.JobVerifyCluster

// checkTimeout bounds each check. Its disks have 1 GiB, of which 1 MiB is data.
const checkTimeout = 10 * time.Minute

// Config is what a run needs.
type Config struct {
	hcp.VerifyCall
	Job      hcp.JobID
	Driver   drivers.Driver
	Cordoned []string
	// ClassPools are the pools of the cluster's storage classes.
	ClassPools []string
	// Settle is how long a create whose response was lost may take to show.
	Settle time.Duration
	Copy   func(ctx context.Context, r diskcopy.Request, progress func(percent int)) (string, error)
	Clock  clock.Clock
}

// Progress is how far a run has got.
type Progress struct {
	v1.VerificationReport
	Percent int  `json:"percent"`
	IsDone  bool `json:"is_done"`
}

// Run is a verification in the background.
type Run struct {
	Config
	cancel context.CancelFunc
	done   chan struct{}

	mu       sync.Mutex
	progress Progress
}

// Start begins a run, once the one before it has stopped. before may be nil.
func Start(ctx context.Context, cfg Config, before *Run) *Run {
	r := &Run{Config: cfg, done: make(chan struct{})}
	ctx, r.cancel = context.WithCancel(ctx)
	go func() {
		defer close(r.done)
		defer r.cancel()
		if before != nil {
			before.cancel()
			<-before.done
		}
		newLab(r).run(ctx)
		r.update(func(p *Progress) { p.Percent, p.IsDone = 100, true })
	}()
	return r
}

// Progress returns the results so far.
func (r *Run) Progress() (p Progress) {
	r.update(func(now *Progress) { p = *now })
	p.Checks = slices.Clone(p.Checks)
	return p
}

func (r *Run) update(change func(*Progress)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.progress)
}

// check is one line of the report.
type check struct {
	name string
	run  func(*lab, context.Context) error
}

// skipped is the error of a check that cannot run here, and says why.
type skipped string

func (s skipped) Error() string { return string(s) }

// CheckCleanUp is the name of the last check of a run that writes.
const CheckCleanUp = "clean_up"

func (l *lab) run(ctx context.Context) {
	cleanUp := check{CheckCleanUp, (*lab).cleanUp}
	if l.CleanUp > 0 {
		_ = l.sleep(ctx, l.Settle) // If that is cancelled, so is the cleanup.
		l.report(ctx, cleanUp)
		return
	}
	checks := readChecks()
	if l.Write {
		checks = append(checks, writeChecks()...)
	}
	for i, c := range checks {
		l.report(ctx, c)
		if c.name == string(hcp.CapMigrateDisk) {
			l.repeatSkipped(ctx, checks, hcp.CapMigrate, hcp.CapHA)
		}
		l.update(func(p *Progress) { p.Percent = 100 * (i + 1) / (len(checks) + 1) })
	}
	for _, name := range l.otherCapabilities(checks) {
		l.report(ctx, check{string(name), func(*lab, context.Context) error { return l.whyUntested(name) }})
	}
	if l.Write {
		l.report(ctx, cleanUp)
	}
}

// repeatSkipped runs the checks of those capabilities again if they were skipped, and replaces their results.
func (l *lab) repeatSkipped(ctx context.Context, checks []check, capabilities ...hcp.Capability) {
	for _, c := range checks {
		isSkipped := func(r v1.VerificationCheck) bool { return r.Name == c.name && r.Result == v1.CheckSkipped }
		wasSkipped := false
		if slices.Contains(capabilities, hcp.Capability(c.name)) {
			l.update(func(p *Progress) {
				wasSkipped = slices.ContainsFunc(p.Checks, isSkipped)
				p.Checks = slices.DeleteFunc(slices.Clone(p.Checks), isSkipped)
			})
		}
		if wasSkipped {
			l.report(ctx, c)
		}
	}
}

// report runs a check, and adds its result.
func (l *lab) report(ctx context.Context, c check) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	began := l.Clock.Mono()
	l.moved, l.moving, l.note = 0, 0, ""
	err := c.run(l, ctx)
	result := v1.VerificationCheck{Name: c.name, Result: v1.CheckPassed, DurationMS: (l.Clock.Mono() - began).Milliseconds(), Message: l.note}
	if l.moving > 0 {
		result.BytesPerSecond = int64(float64(l.moved) / l.moving.Seconds())
	}
	if why, isSkipped := errors.AsType[skipped](err); isSkipped {
		result.Result, result.Message = v1.CheckSkipped, string(why)
	} else if err != nil {
		result.Result, result.Message = v1.CheckFailed, describe(err)
	}
	l.update(func(p *Progress) { p.Checks = append(p.Checks, result) })
}

// maxMessage keeps a hypervisor's error from filling the job's record.
const maxMessage = 2000

// describe includes what tenants never see: the hypervisor's own error, and the findings of a driver's check.
func describe(err error) string {
	text := err.Error()
	if e, is := errors.AsType[*hcp.Error](err); is {
		for _, field := range e.Fields {
			text += "; " + field.Detail
		}
	}
	return strings.ToValidUTF8(fmt.Sprintf("%.*s", maxMessage, text), "?")
}
