package events

import (
	"bufio"
	"context"

	"github.com/lotuscloud/hcp/internal/clock"
)

// eventSource writes a stream as server-sent events.
type eventSource struct {
	st *stream
	w  *bufio.Writer
}

// open gives the reader a place to resume from, should nothing else come.
func (e eventSource) open() error { return e.bookmark() }

func (e eventSource) send(events []frame) error {
	if err := e.renewDeadline(); err != nil { // Events that do not fit the buffer are written before the flush.
		return err
	}
	for _, event := range events {
		if _, err := e.w.WriteString(event.text); err != nil {
			return err
		}
	}
	return e.flush()
}

// bookmark tells the reader its place without an event.
func (e eventSource) bookmark() error {
	return e.write("id: " + e.st.s.Cursors.Seal(e.st.pos) + "\nevent: bookmark\ndata: {}\n\n")
}

func (e eventSource) beat() error { return e.write(": beat\n\n") }

func (e eventSource) revoked(error) { _ = e.write(": access to these events was revoked\n\n") }

// farewell says where to resume, and how soon, in milliseconds. A reader that misses it has the cursor of the last event.
func (e eventSource) farewell() {
	if _, err := e.w.WriteString(": this node is shutting down; reconnect and resume from this id\nretry: 1000\n"); err == nil {
		_ = e.bookmark()
	}
}

func (e eventSource) write(text string) error {
	if _, err := e.w.WriteString(text); err != nil {
		return err
	}
	return e.flush()
}

func (e eventSource) flush() error {
	if err := e.renewDeadline(); err != nil {
		return err
	}
	return e.w.Flush()
}

func (e eventSource) renewDeadline() error {
	st := e.st
	if err := st.conn.SetWriteDeadline(clock.SocketDeadline(context.Background(), st.s.Limits.StreamWrite)); err != nil {
		return err
	}
	if st.s.IsDraining() {
		st.Hurry()
	}
	return nil
}
