package events

import (
	"bufio"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/rest"
)

// lapsedConn is a connection whose write deadline has passed, until it gets a new one.
type lapsedConn struct {
	net.Conn
	isRenewed bool
	written   int
}

func (c *lapsedConn) SetWriteDeadline(time.Time) error {
	c.isRenewed = true
	return nil
}

func (c *lapsedConn) Write(b []byte) (int, error) {
	if !c.isRenewed {
		return 0, os.ErrDeadlineExceeded
	}
	c.written += len(b)
	return len(b), nil
}

func TestASlowStoreDoesNotUseUpTheReadersDeadline(t *testing.T) {
	conn := &lapsedConn{}
	source := eventSource{&stream{s: &handlers{Server: &rest.Server{}}, conn: conn}, bufio.NewWriter(conn)}
	text := strings.Repeat("x", 2*source.w.Size())
	if err := source.send([]frame{{text: text}}); err != nil || conn.written != len(text) {
		t.Errorf("wrote %d of %d bytes: %v", conn.written, len(text), err)
	}
}
