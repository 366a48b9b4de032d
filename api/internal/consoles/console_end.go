package consoles

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// ending is why a view ends, and what of it the viewer may read.
type ending struct {
	why    hcp.ConsoleEnd
	detail string
}

func (e *ending) Error() string { return string(e.why) + ": " + e.detail }

// lookBehind finds out why a hypervisor has closed a console.
func (v *view) lookBehind(e *ending) *ending {
	if e.why != hcp.ConsoleCut {
		return e
	}
	if v.s.IsDraining() {
		return nodeStops
	}
	ctx, cancel := context.WithTimeout(v.s.Calls, v.s.Limits.Reread)
	defer cancel()
	k, err := v.s.Store.GetVM(ctx, v.record.Project, string(v.record.VM))
	if err == nil {
		switch k.View().State {
		case hcp.StateStopping, hcp.StateRestarting:
			return vmStopped
		case hcp.StateDeleting:
			return vmDeleted
		}
	}
	if why := endOfVM(k, err); why != nil {
		return why
	}
	return e
}

var (
	vmStopped = &ending{hcp.ConsoleVMStopped, "the VM is no longer running"}
	nodeStops = &ending{hcp.ConsoleNodeStops, "this node is shutting down; another node will take over"}
	vmDeleted = &ending{hcp.ConsoleVMDeleted, "the VM was deleted"}
)

// endOfVM is nil while the VM has a console, and while nobody can say.
func endOfVM(k hcp.Known, err error) *ending {
	if err != nil {
		if hcp.IsCode(err, hcp.CodeNotFound) {
			return vmDeleted
		}
		return nil
	}
	switch power := k.View().Power; {
	case k.VM.Lifecycle == hcp.LifecycleDeleted:
		return vmDeleted
	case power != hcp.PowerRunning && power != hcp.PowerPaused && power != hcp.PowerUnknown:
		return vmStopped
	}
	return nil
}

// views are those that this server carries.
type views struct {
	mu     sync.Mutex
	open   map[hcp.ConsoleID][]*view // two for the moment in which one replaces the other
	looked time.Duration             // on the steady clock
}

func (s *views) add(v *view) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[hcp.ConsoleID][]*view{}
	}
	s.open[v.record.ID] = append(s.open[v.record.ID], v)
}

func (s *views) drop(v *view) {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := slices.DeleteFunc(s.open[v.record.ID], func(o *view) bool { return o == v })
	if s.open[v.record.ID] = left; len(left) == 0 {
		delete(s.open, v.record.ID)
	}
}

// look makes the views of a console see at once what has become of it.
func (s *views) look(id hcp.ConsoleID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.open[id] {
		select {
		case v.nudged <- struct{}{}:
		default: // it is about to look
		}
	}
}

func (s *views) has(id hcp.ConsoleID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open[id]) > 0
}

// OpenConsoles counts the viewers that are connected to this server, for metrics.
func (s *Handlers) OpenConsoles() int {
	s.views.mu.Lock()
	defer s.views.mu.Unlock()
	return len(s.views.open)
}

// endRow is what the audit log says of a view that ended.
func endRow(s *rest.Server, r consoleRecord, why hcp.ConsoleEnd, detail string) hcp.AuditRecord {
	return hcp.AuditRecord{
		ID:        rest.NewID[hcp.AuditID](s, hcp.KindAudit),
		Kind:      hcp.AuditConsoleEnded,
		Time:      s.Clock.Now(),
		Actor:     r.Caller.Subject,
		Scope:     r.Caller.Scope,
		Action:    string(auth.ConsoleConnect),
		Target:    r.lrn(),
		Org:       r.Org,
		Project:   r.Project,
		Result:    string(why),
		Reason:    detail,
		RequestID: r.Request,
		TraceID:   r.Trace,
		Source:    r.Source,
		Auth:      r.Caller.Method,
	}
}

// close writes down how the view ended, and whether its viewer may come back.
func (v *view) close(e *ending) {
	took := v.s.Clock.Now().Sub(v.record.onClock(v.s.Clock).ConnectedAt).Round(time.Second)
	row := endRow(v.s.Server, v.record, e.why, fmt.Sprintf("after %v, with %d bytes of output and %d bytes of input", took,
		v.shown.Load(), v.typed.Load()))
	if e.why == hcp.ConsoleRefused || e.why == hcp.ConsoleNotOpened {
		row.Reason += ": " + e.detail
	}
	err := leaveConsole(v.s.Server, v.record, v.version, e.why, row)
	if _, isRefused := persistence.RefusalOf(err); isRefused {
		err = v.s.writeLostRow(row, v.record.ID)
	}
	if err != nil {
		v.log.Error("failed to record the end of a console session", slog.String("end", e.Error()), slog.String("cause", err.Error()))
	}
	v.log.Info("console session ended", slog.String("end", e.Error()), slog.String("actor", v.record.Caller.Subject))
}

// writeLostRow stores the row of a view whose record is gone. A record that is another
// view's has the row already: see connectConsole.
func (s *Handlers) writeLostRow(row hcp.AuditRecord, id hcp.ConsoleID) error {
	ctx, cancel := context.WithTimeout(context.Background(), s.Limits.Command)
	defer cancel()
	if _, err := s.tickets.Fresh(ctx, string(id)); !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	return s.Store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{row}})
}

// leaveConsole stores the row, and the record without its viewer; the record goes when
// nobody may come back. It is refused when the record has changed since that version.
func leaveConsole(s *rest.Server, r consoleRecord, version int64, why hcp.ConsoleEnd, row hcp.AuditRecord) error {
	ctx, cancel := context.WithTimeout(context.Background(), s.Limits.Command)
	defer cancel()
	change := rest.DropRecord(persistence.RecordConsole, string(r.ID), "", version)
	if why.MayResume() && r.Hash != nil {
		r = r.onClock(s.Clock)
		r.Node, r.Source, r.ConnectedAt, r.ExpiresAt = "", "", time.Time{}, s.Clock.Now().Add(tokenTTL)
		var err error
		if change, err = rest.Record(persistence.RecordConsole, string(r.ID), r.Slot, string(r.Project), version, r); err != nil {
			return err
		}
	}
	return s.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{change}, Audit: []hcp.AuditRecord{row}})
}

// sweepEvery is how often a server looks for consoles that nobody carries.
const sweepEvery = 15 * time.Second

// sweep removes what is over, and ends the consoles whose node died with them.
func (s *views) sweep(server *Handlers) {
	if now := server.Clock.Mono(); now-s.looked >= sweepEvery { // only tend comes here
		s.looked = now
		faultlog.Warn(server.Log, server.sweepConsoles(), "failed to clean up console sessions")
	}
}

func (s *Handlers) sweepConsoles() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.Limits.Command)
	defer cancel()
	records, err := s.Store.ListRecords(ctx, persistence.RecordConsole, "")
	if err != nil || len(records) == 0 {
		return err
	}
	members, err := s.Store.ListMembers(ctx)
	if err != nil {
		return err
	}
	isGone := func(node string) bool {
		return slices.ContainsFunc(members, func(m persistence.Member) bool { return m.Node == node && m.Gone })
	}
	var errs []error
	for _, r := range records {
		row, err := s.tickets.Decode(r)
		rec := row.Value
		switch {
		case err != nil:
		case rec.isOver(s.Clock.Now()):
			err = s.Store.Commit(ctx,
				persistence.Commit{Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordConsole, r.ID, "", r.Version)}})
		case !rec.ConnectedAt.IsZero() && (rec.Node == s.Self() && !s.views.has(rec.ID) || isGone(rec.Node)):
			err = leaveConsole(s.Server, rec, r.Version, hcp.ConsoleNodeLost,
				endRow(s.Server, rec, hcp.ConsoleNodeLost, "the node serving the session failed"))
		}
		if _, isRefused := persistence.RefusalOf(err); !isRefused { // else another server did it, or somebody came back
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
