package consoles

import (
	"context"
	"io"
	"sync"

	"github.com/coder/websocket"
)

// viewer is the byte stream over the WebSocket.
type viewer struct {
	v    *view
	ws   *websocket.Conn
	wire context.Context // of the connection: it outlives the console, to say why that ended
	rest io.Reader       // of the message that is being read

	left sync.Once
	gone chan struct{} // closed when Read has heard the viewer's last word
	word error         // which is this
}

func (v *view) viewer(wire context.Context, ws *websocket.Conn) *viewer {
	return &viewer{v: v, ws: ws, wire: wire, gone: make(chan struct{})}
}

type viewerGone struct{ err error }

func (e *viewerGone) Error() string { return "the client connection was lost: " + e.err.Error() }

func (n *viewer) Read(b []byte) (int, error) {
	for {
		if n.rest == nil {
			_, r, err := n.ws.Reader(n.wire)
			if err != nil {
				return 0, n.hears(err)
			}
			n.rest = r
		}
		got, err := n.rest.Read(b)
		n.v.typed.Add(int64(got))
		if err == io.EOF {
			n.rest, err = nil, nil
		}
		if err != nil {
			return got, n.hears(err)
		}
		if got > 0 {
			return got, nil
		}
	}
}

func (n *viewer) hears(err error) error {
	n.left.Do(func() { n.word = err; close(n.gone) })
	return &viewerGone{err}
}

// lastWord is why a write failed: a viewer that said goodbye meanwhile has left, whatever the
// write met. ctx is the write's.
func (n *viewer) lastWord(ctx context.Context, err error) error {
	select {
	case <-n.gone:
		err = n.word
	case <-ctx.Done():
	}
	return &viewerGone{err}
}

// Close does nothing: the WebSocket ends later, and says why.
func (n *viewer) Close() error { return nil }

// Write waits until the viewer has room: the hypervisor is not read meanwhile.
func (n *viewer) Write(b []byte) (int, error) {
	ctx, cancel := context.WithTimeout(n.wire, n.v.s.Limits.StreamWrite)
	defer cancel()
	if err := n.ws.Write(ctx, websocket.MessageBinary, b); err != nil {
		return 0, n.lastWord(ctx, err)
	}
	n.v.shown.Add(int64(len(b)))
	return len(b), nil
}
