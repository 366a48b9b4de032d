package rest

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// openCall is what the marker of a call says, taken when it began: the call itself
// belongs to who serves it.
type openCall struct {
	call           hcp.Call
	org            hcp.OrgID
	project        hcp.ProjectID
	id             hcp.AuditID
	started, until time.Time
	isMarked       bool
}

// openCalls are the mutations that this server is answering.
type openCalls struct {
	mu    sync.Mutex
	calls map[*openCall]struct{}
	ended []hcp.RequestID // whose markers must go
}

func (o *openCalls) put(c *openCall) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.calls == nil {
		o.calls = map[*openCall]struct{}{}
	}
	o.calls[c] = struct{}{}
}

// drop forgets a call whose row is written.
func (o *openCalls) drop(c *openCall) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.calls, c)
	if c.isMarked {
		o.ended = append(o.ended, c.call.RequestID)
	}
}

// over are the calls whose markers are not needed any more.
func (o *openCalls) over() []hcp.RequestID {
	o.mu.Lock()
	defer o.mu.Unlock()
	ended := o.ended
	o.ended = nil
	return ended
}

// late marks the calls that take longer than most, and returns their markers.
func (o *openCalls) late(now time.Time) (markers []hcp.OpenCall) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c := range o.calls {
		if c.isMarked || now.Sub(c.started) < openAfter {
			continue
		}
		markers = append(markers, c.mark())
	}
	return markers
}

// markNow marks a call before most get their marker; false: it has one.
func (o *openCalls) markNow(c *openCall) (hcp.OpenCall, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.isMarked {
		return hcp.OpenCall{}, false
	}
	return c.mark(), true
}

// mark is called with the lock of openCalls.
func (c *openCall) mark() hcp.OpenCall {
	c.isMarked = true
	return hcp.OpenCall{Until: c.until, Record: hcp.AuditRecord{
		ID: c.id, Kind: hcp.AuditCall, Time: c.started, Actor: c.call.Actor, Scope: c.call.Scope, Action: c.call.Action, Target: cut(c.call.Path),
		Org: c.org, Project: c.project, Result: hcp.AuditUnknown, RequestID: c.call.RequestID, TraceID: c.call.TraceID, Source: c.call.Source,
		Auth: c.call.Auth, Reason: "the process handling the request exited before it recorded the result", Method: c.call.Method, Path: cut(c.call.Path)}}
}

func cut(path string) string { return path[:min(len(path), maxAuditPath)] }
