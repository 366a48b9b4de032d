package api

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/internal/fairqueue"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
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
	s      *Server
	caller fairqueue.Caller
	filter persistence.EventFilter
	pos    int64
	conn   net.Conn
	log    *slog.Logger
	mayGo  func(context.Context) error // still allowed?
}

// streamEvents answers with server-sent events behind the cursor, or from now on.
func (s *Server) streamEvents(c *call) (answer, error) {
	st := &stream{s: s, caller: c.caller(), filter: persistence.EventFilter{Project: c.project.ID}, conn: c.http.Context().Conn(),
		log: s.Log.With(slog.String("request_id", string(c.requestID)), slog.String("actor", c.identity.Subject))}
	var err error
	if st.filter.Types, err = c.eventTypes(); err != nil {
		return answer{}, err
	}
	if v := c.query.Get("vm"); v != "" {
		ref, err := c.ref(v, "vm")
		if err != nil {
			return answer{}, err
		}
		k, err := c.findVM(ref)
		if err != nil {
			return answer{}, err
		}
		st.filter.VM = k.VM.ID
	}
	if st.filter.VM, err = c.targetOr(st.filter.VM); err != nil {
		return answer{}, err
	}
	if err := st.begin(c); err != nil {
		return answer{}, err
	}
	st.mayGo = s.permission(c)
	if err := s.openStream(c, st); err != nil {
		return answer{}, err
	}
	boundReader(st.conn)
	remaining := c.identity.ExpiresAt.Sub(c.now())
	response := c.http.Context()
	return answer{status: http.StatusOK, stream: func() error {
		h := &response.Response.Header
		h.Set("Content-Type", "text/event-stream")
		h.Set("Cache-Control", "no-store")
		h.Set("X-Accel-Buffering", "no")
		h.SetConnectionClose() // nothing comes after a stream
		response.SetBodyStreamWriter(func(w *bufio.Writer) {
			defer s.closeStream(st)
			st.run(w, remaining)
		})
		return nil
	}}, nil
}

// streamBuffer is what the kernel may keep for a reader that does not read. Left to
// itself it takes megabytes, and the reader is noticed that much later.
const streamBuffer = 64 << 10

// boundReader also makes a close drop what the reader has not taken: the kernel would
// go on offering it for minutes. A stream that ends well takes that back.
func boundReader(conn net.Conn) {
	if tcp := tcpOf(conn); tcp != nil {
		_, _ = tcp.SetWriteBuffer(streamBuffer), tcp.SetLinger(0) // without them the reader is only found later
	}
}

func endWell(conn net.Conn) {
	if tcp := tcpOf(conn); tcp != nil {
		_ = tcp.SetLinger(-1)
	}
}

func tcpOf(conn net.Conn) *net.TCPConn {
	if over, is := conn.(interface{ NetConn() net.Conn }); is { // TLS
		conn = over.NetConn()
	}
	tcp, _ := conn.(*net.TCPConn)
	return tcp
}

// begin finds where to start: the cursor, or the end of the log.
func (st *stream) begin(c *call) error {
	cursor := c.query.Get("cursor")
	if last := c.http.Get("Last-Event-ID"); last != "" {
		cursor = last
	}
	if cursor == "" {
		last, err := st.s.Store.LastPosition(c.ctx)
		st.pos = last
		return err
	}
	pos, err := st.s.cursors.Open(cursor)
	if err != nil {
		return err
	}
	first, err := st.s.Store.FirstPosition(c.ctx)
	if err != nil {
		return err
	}
	if pos+1 < first {
		return hcp.Errorf(hcp.CodeCursorExpired, "purged", "the events after this cursor have been purged")
	}
	st.pos = pos
	return nil
}

// permission asks again what the request was allowed to: a role, a key or a token
// that is taken away ends the stream, and a wait.
func (s *Server) permission(c *call) func(context.Context) error {
	return s.permissionOf(c.identity, c.route.Action, c.project, c.route.Scope)
}

func (s *Server) permissionOf(identity auth.Identity, action auth.Action, project hcp.Project, scope hcp.Scope) func(context.Context) error {
	return func(ctx context.Context) error {
		grants, err := s.access.Of(ctx, identity)
		if hcp.IsCode(err, hcp.CodeUnauthorized) {
			return err
		}
		if err != nil {
			return nil // trouble of the store is no verdict
		}
		if scope == hcp.ScopeOps {
			grants = grants.Ops()
		} else {
			grants = grants.In(project)
		}
		if !grants.Allow(action) {
			return hcp.Errorf(hcp.CodeForbidden, "missing_role", "the required role was revoked")
		}
		return nil
	}
}

// run writes until the token expires, the server stops, the role is gone or the
// reader is. Each flush has a deadline: a reader that does not read is cut off.
func (st *stream) run(w *bufio.Writer, remaining time.Duration) {
	s := st.s
	ctx, cancel := context.WithTimeout(s.calls, max(remaining, 0))
	defer cancel()
	defer s.hangUps.watch(st.conn, cancel)()
	isCut := false
	defer func() {
		if !isCut {
			endWell(st.conn)
		}
	}()
	woken, stop := s.streamWakes.subscribe(s.calls, st.filter.Project)
	defer stop()
	reread, stopReread := s.Clock.NewTicker(s.Limits.Reread)
	defer stopReread()
	beat, stopBeat := s.Clock.NewTicker(s.Limits.Heartbeat)
	defer stopBeat()
	if st.bookmark(w) != nil { // the place to go on from, should nothing else come
		return
	}
	for {
		// Before each event, and every Reread: what was taken away ends the stream soon,
		// quiet or busy.
		if err := st.mayGo(ctx); err != nil {
			st.log.Info("event stream ended", slog.String("cause", err.Error()))
			_ = st.write(w, ": access to these events was revoked\n\n")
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
			if st.write(w, ": beat\n\n") != nil {
				isCut = true
				return
			}
		case <-s.drain.begun:
			_ = st.farewell(w) // whoever does not hear it has the cursor of the last event
			return
		case <-ctx.Done():
			return
		}
	}
}

// catchUp writes all that is there. Trouble of the store is waited out: the next
// wake or tick tries again.
func (st *stream) catchUp(ctx context.Context, w *bufio.Writer) error {
	marked := st.pos
	for !st.s.isDraining() {
		events, searched, err := st.read(ctx)
		if err != nil {
			if hcp.IsCode(err, hcp.CodeUnavailable) {
				return nil
			}
			return err
		}
		for _, e := range events {
			if _, err := w.WriteString(e.text); err != nil {
				return err
			}
		}
		moved := searched > st.pos
		st.pos = max(st.pos, searched)
		if len(events) > 0 {
			marked = st.pos
			if err := st.flush(w); err != nil {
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
		return st.bookmark(w)
	}
	return nil
}

// read returns the next events. A stream that is behind the feed reads the store, which is a search.
func (st *stream) read(ctx context.Context) (events []frame, searched int64, err error) {
	if start, _ := st.s.feed.window(); st.pos < start {
		release, err := st.s.shares.searches.Resume(ctx, st.caller)
		if err != nil {
			return nil, st.pos, err
		}
		defer release()
	}
	return st.s.feed.after(ctx, st.filter, st.pos, batch)
}

// bookmark tells the reader its place without an event.
func (st *stream) bookmark(w *bufio.Writer) error {
	return st.write(w, "id: "+st.s.cursors.Seal(st.pos)+"\nevent: bookmark\ndata: {}\n\n")
}

// farewell ends the stream of a node that stops: the place to go on from, and how
// soon, in milliseconds.
func (st *stream) farewell(w *bufio.Writer) error {
	if _, err := w.WriteString(": this node is shutting down; reconnect and resume from this id\nretry: 1000\n"); err != nil {
		return err
	}
	return st.bookmark(w)
}

func (st *stream) write(w *bufio.Writer, text string) error {
	if _, err := w.WriteString(text); err != nil {
		return err
	}
	return st.flush(w)
}

func (st *stream) flush(w *bufio.Writer) error {
	if err := st.conn.SetWriteDeadline(clock.SocketDeadline(context.Background(), st.s.Limits.StreamWrite)); err != nil {
		return err
	}
	if st.s.isDraining() {
		st.hurry()
	}
	return w.Flush()
}

// hurry cuts short what the reader may take for a write that is under way.
func (st *stream) hurry() {
	_ = st.conn.SetWriteDeadline(clock.SocketDeadline(context.Background(), drainWrite)) // a connection that takes none is closed already
}
