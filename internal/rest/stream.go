package rest

import (
	"net"
)

// streamBuffer is what the kernel may keep for a reader that does not read. Left to
// itself it takes megabytes, and the reader is noticed that much later.
const streamBuffer = 64 << 10

// BoundReader also makes a close drop what the reader has not taken: the kernel would
// go on offering it for minutes. A stream that ends well takes that back.
func BoundReader(conn net.Conn) {
	if tcp := TCPOf(conn); tcp != nil {
		_, _ = tcp.SetWriteBuffer(streamBuffer), tcp.SetLinger(0) // without them the reader is only found later
	}
}

func TCPOf(conn net.Conn) *net.TCPConn {
	if over, is := conn.(interface{ NetConn() net.Conn }); is { // TLS
		conn = over.NetConn()
	}
	tcp, _ := conn.(*net.TCPConn)
	return tcp
}
