package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// WatchEvents says what to stream.
type WatchEvents struct {
	Types  []hcp.EventType
	VM     string // a VM's name, id or LRN
	Cursor string // where to go on; empty: from now
	// Heard, if not nil, is told of the connection: nil whenever the server says
	// something, at least each heartbeat, and the trouble when the stream is lost.
	Heard func(error)
	// Target is the ID or LRN of a VM or of a resource of a registered kind.
	Target string
}

// Received is one event and the cursor behind it.
type Received struct {
	Event  v1.Event
	Cursor string
}

// WatchEvents calls yield for each event until yield returns an error (which it
// returns), ctx ends, or the server refuses for good. A stream that breaks is
// taken up again behind the last event: none is lost, none comes twice. A cursor
// that is too old is CURSOR_EXPIRED.
func (p *Project) WatchEvents(ctx context.Context, w WatchEvents, yield func(Received) error) error {
	return p.c.watch(ctx, p.path+"/events", w, yield)
}

// WatchEvents streams the events of all projects and those of operators alone.
func (o *Ops) WatchEvents(ctx context.Context, w WatchEvents, yield func(Received) error) error {
	return o.c.watch(ctx, ops+"/events", w, yield)
}

// ListEvents selects events of a history; zero fields do not filter.
type ListEvents struct {
	Types     []hcp.EventType
	PageSize  int
	PageToken string
	VM        string // ID or LRN. It is for operators only; tenants use HistoryVM.
	Target    string // the ID or LRN of a VM or of a resource of a registered kind
}

func (l ListEvents) query() url.Values {
	q := url.Values{}
	if l.VM != "" {
		q.Set("vm", l.VM)
	}
	for _, t := range l.Types {
		q.Add("types", string(t))
	}
	set(q, "target", l.Target)
	page(q, l.PageSize, l.PageToken)
	return q
}

// ListEvents lists the project's events, newest first. A page may be short and
// still have a next one.
func (p *Project) ListEvents(ctx context.Context, l ListEvents) (v1.Page[v1.Event], error) {
	return get[v1.Page[v1.Event]](ctx, p.c, p.path+"/history", l.query())
}

// ListEvents lists the events of all projects and those of operators.
func (o *Ops) ListEvents(ctx context.Context, l ListEvents) (v1.Page[v1.Event], error) {
	return get[v1.Page[v1.Event]](ctx, o.c, ops+"/history", l.query())
}

// yielded marks an error that came from the caller's own function.
type yielded struct{ error }

func (c *Client) watch(ctx context.Context, path string, w WatchEvents, yield func(Received) error) error {
	q := url.Values{}
	for _, t := range w.Types {
		q.Add("types", string(t))
	}
	set(q, "vm", w.VM)
	set(q, "target", w.Target)
	cursor := w.Cursor
	for attempt := 0; ; attempt++ {
		set(q, "cursor", cursor)
		err := c.stream(ctx, path, q, w.Heard, func(r Received) error {
			attempt = 0
			if r.Event.ID == "" { // only a place in the stream
				cursor = r.Cursor
				return nil
			}
			if err := yield(r); err != nil {
				return yielded{err}
			}
			cursor = r.Cursor
			return nil
		})
		if y, ok := errors.AsType[yielded](err); ok {
			return y.error
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if w.Heard != nil {
			w.Heard(cmp.Or(err, errStreamEnded))
		}
		wait := min(100*time.Millisecond<<min(attempt, 6), 5*time.Second)
		if err != nil {
			after, again := retryAfter(err, attempt)
			if !again {
				return err
			}
			wait = after
		}
		if err := c.sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// stream reads one connection until it ends.
func (c *Client) stream(ctx context.Context, path string, q url.Values, heard func(error), got func(Received) error) error {
	resp, err := c.send(ctx, request{method: http.MethodGet, path: path, query: q}, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return problemOf(resp, metaOf(resp))
	}
	if err := responseError(resp); err != nil {
		return err
	}
	if heard == nil {
		return readStream(resp.Body, got)
	}
	return readStream(listener{resp.Body, heard}, got)
}

var errStreamEnded = errors.New("the server ended the event stream")

// listener tells of all that is read, comments too.
type listener struct {
	io.Reader
	heard func(error)
}

func (l listener) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	if n > 0 {
		l.heard(nil)
	}
	return n, err
}

// readStream parses server-sent events. An event without data only moves the cursor.
func readStream(body io.Reader, got func(Received) error) error {
	lines := bufio.NewScanner(body)
	lines.Buffer(make([]byte, 0, 64<<10), 1<<20)
	var id, data string
	for lines.Scan() {
		line := lines.Text()
		if line == "" {
			if id == "" && data == "" {
				continue
			}
			r := Received{Cursor: id}
			if data != "" && data != "{}" {
				if err := json.Unmarshal([]byte(data), &r.Event); err != nil {
					return hcp.Errorf(hcp.CodeInternal, "bad_answer", "the event stream contains invalid data").WithCause(err)
				}
			}
			if err := got(r); err != nil {
				return err
			}
			id, data = "", ""
			continue
		}
		field, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch field {
		case "id":
			id = value
		case "data":
			data += value
		}
	}
	if err := lines.Err(); err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "unreachable", "the event stream was interrupted").WithCause(err)
	}
	return nil
}
