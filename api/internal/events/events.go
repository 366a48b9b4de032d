package events

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"

	"github.com/lotuscloud/hcp/api/internal/jobs"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/fairqueue"
	"github.com/lotuscloud/hcp/persistence"
)

// batch is how many events one read of a stream takes.
const batch = 200

// bookmarkEvery is how far a stream moves over other people's events before it
// tells the reader the new place.
const bookmarkEvery = 1000

// stream is one reader of events, alive after its request's handler has returned.
// It holds nothing of the request.
type stream struct {
	s      *handlers
	caller fairqueue.Caller
	filter persistence.EventFilter
	pos    int64
	conn   net.Conn
	log    *slog.Logger
	mayGo  func(context.Context) error // still allowed?
}

// sink writes a stream in one protocol: server-sent events or a WebSocket.
type sink interface {
	open() error // comes once the stream has subscribed
	send([]frame) error
	bookmark() error
	beat() error
	revoked(why error)
	farewell()
}

func (s *handlers) newStream(c *rest.Call) *stream {
	return &stream{
		s:      s,
		caller: c.Caller(),
		filter: persistence.EventFilter{Project: c.Project.ID},
		conn:   c.HTTP.Context().Conn(),
		log:    s.Log.With(slog.String("request_id", string(c.RequestID)), slog.String("actor", c.Identity.Subject)),
		mayGo:  s.Permission(c),
	}
}

// streamEvents answers with server-sent events behind the cursor, or from now on.
func (s *handlers) streamEvents(c *rest.Call) (rest.Answer, error) {
	st := s.newStream(c)
	var err error
	if st.filter.Types, err = eventTypes(c, s.Kinds.Events()); err != nil {
		return rest.Answer{}, err
	}
	if v := c.Query.Get("vm"); v != "" {
		ref, err := c.Ref(v, "vm")
		if err != nil {
			return rest.Answer{}, err
		}
		k, err := c.FindVM(ref)
		if err != nil {
			return rest.Answer{}, err
		}
		st.filter.VM = k.VM.ID
	}
	if st.filter.VM, err = jobs.TargetOr(c, st.filter.VM); err != nil {
		return rest.Answer{}, err
	}
	if err := st.begin(c); err != nil {
		return rest.Answer{}, err
	}
	if err := s.OpenStream(c, st); err != nil {
		return rest.Answer{}, err
	}
	rest.BoundReader(st.conn)
	remaining := c.Identity.ExpiresAt.Sub(c.Now())
	response := c.HTTP.Context()
	return rest.Answer{Status: http.StatusOK, Stream: func() error {
		h := &response.Response.Header
		h.Set("Content-Type", "text/event-stream")
		h.Set("Cache-Control", "no-store")
		h.Set("X-Accel-Buffering", "no")
		h.SetConnectionClose() // nothing comes after a stream
		response.SetBodyStreamWriter(func(w *bufio.Writer) {
			defer s.CloseStream(st)
			ctx, cancel := context.WithTimeout(s.Calls, max(remaining, 0))
			defer cancel()
			defer s.HangUps.Watch(st.conn, cancel)()
			st.run(ctx, eventSource{st, w})
		})
		return nil
	}}, nil
}

func endWell(conn net.Conn) {
	if tcp := rest.TCPOf(conn); tcp != nil {
		_ = tcp.SetLinger(-1)
	}
}

// begin finds where to start: the cursor, or the end of the log.
func (st *stream) begin(c *rest.Call) error {
	cursor := c.Query.Get("cursor")
	if last := c.HTTP.Get("Last-Event-ID"); last != "" {
		cursor = last
	}
	if cursor == "" {
		last, err := st.s.Store.LastPosition(c.Ctx)
		st.pos = last
		return err
	}
	pos, err := st.s.Cursors.Open(cursor)
	if err != nil {
		return err
	}
	first, err := st.s.Store.FirstPosition(c.Ctx)
	if err != nil {
		return err
	}
	if pos+1 < first {
		return hcp.Errorf(hcp.CodeCursorExpired, "purged", "the events after this cursor have been purged")
	}
	st.pos = pos
	return nil
}

// run writes until the token expires, the server stops, the role is gone or the
// reader is. Each flush has a deadline: a reader that does not read is cut off.
func (st *stream) run(ctx context.Context, w sink) {
	s := st.s
	isCut := false
	defer func() {
		if !isCut {
			endWell(st.conn)
		}
	}()
	woken, stop := s.streamWakes.subscribe(s.Calls, st.filter.Project)
	defer stop()
	reread, stopReread := s.Clock.NewTicker(s.Limits.Reread)
	defer stopReread()
	beat, stopBeat := s.Clock.NewTicker(s.Limits.Heartbeat)
	defer stopBeat()
	if w.open() != nil {
		return
	}
	for {
		// Before each event, and every Reread: what was taken away ends the stream soon,
		// quiet or busy.
		if err := st.mayGo(ctx); err != nil {
			st.log.Info("event stream ended", slog.String("cause", err.Error()))
			w.revoked(err)
			return
		}
		if err := st.catchUp(ctx, w); err != nil {
			if ctx.Err() == nil {
				st.log.Info("event stream closed: the client disconnected or stopped reading", slog.String("cause", err.Error()))
				isCut = true
			}
			return
		}
		select {
		case <-woken:
		case <-reread:
		case <-beat:
			if w.beat() != nil {
				isCut = true
				return
			}
		case <-s.Draining():
			w.farewell()
			return
		case <-ctx.Done():
			return
		}
	}
}

// catchUp writes all that is there. Trouble of the store is waited out: the next
// wake or tick tries again.
func (st *stream) catchUp(ctx context.Context, w sink) error {
	marked := st.pos
	for !st.s.IsDraining() {
		events, searched, err := st.read(ctx)
		if err != nil {
			if hcp.IsCode(err, hcp.CodeUnavailable) {
				return nil
			}
			return err
		}
		moved := searched > st.pos
		st.pos = max(st.pos, searched)
		if len(events) > 0 {
			marked = st.pos
			if err := w.send(events); err != nil {
				return err
			}
		}
		if !moved || len(events) < batch {
			break
		}
		if st.mayGo(ctx) != nil { // a long way to catch up is no longer leave to read; run says why
			return nil
		}
	}
	if st.pos-marked >= bookmarkEvery {
		return w.bookmark()
	}
	return nil
}

// read returns the next events. A stream that is behind the feed reads the store, which is a search.
func (st *stream) read(ctx context.Context) (events []frame, searched int64, err error) {
	if start, _ := st.s.feed.window(); st.pos < start {
		release, err := st.s.Shares.Searches.Resume(ctx, st.caller)
		if err != nil {
			return nil, st.pos, err
		}
		defer release()
	}
	return st.s.feed.after(ctx, st.filter, st.pos, batch)
}

// Hurry cuts short what the reader may take for a write that is under way.
func (st *stream) Hurry() {
	_ = st.conn.SetWriteDeadline(clock.SocketDeadline(context.Background(), rest.DrainWrite)) // a connection that takes none is closed already
}
