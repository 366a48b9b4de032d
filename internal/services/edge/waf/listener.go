package waf

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
)

// Listener ends a connection when HAProxy asks for that, which package spop does not. HAProxy would wait for its idle timeout,
// and a replaced worker leaves one such connection for each of its clients.
type Listener struct{ net.Listener }

// Accept implements net.Listener.
func (l Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &connection{Conn: c, frames: bufio.NewReader(c)}, nil
}

type connection struct {
	net.Conn
	frames *bufio.Reader
	left   int // of the current frame
}

func (c *connection) Read(p []byte) (int, error) {
	const lengthBytes, typeDisconnect = 4, 2
	if c.left == 0 {
		start, err := c.frames.Peek(lengthBytes + 1)
		if err != nil {
			return 0, err
		} else if start[lengthBytes] == typeDisconnect {
			return 0, io.EOF
		}
		c.left = lengthBytes + int(binary.BigEndian.Uint32(start))
	}
	n, err := c.frames.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}
