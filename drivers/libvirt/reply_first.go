package libvirt

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
)

// Values of libvirt's RPC protocol.
const (
	procVolumeDownload = 209
	frameReply         = 1
	frameStream        = 3
	statusContinue     = 2
)

// rpcHeader starts every frame. Its size is frameHeader.
type rpcHeader struct{ Length, Program, Version, Procedure, Type, Serial, Status uint32 }

// replyFirst delivers the reply to a download before its data. libvirtd starts the stream before it replies, whereas the
// client library takes the first frame for the reply, and then loses data or deadlocks.
type replyFirst struct {
	net.Conn
	frame    io.Reader // What is left of the current frame.
	answered uint32    // The serial number of the last download whose reply was delivered.

	// If set, data gets the content of downloads instead of the library, whose allocation for every frame costs more CPU
	// time than the transfer.
	data   io.Writer
	buffer []byte
}

func withReplyFirst(ep endpoint, data io.Writer) endpoint {
	dial := ep.dial
	ep.dial = func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		return &replyFirst{Conn: conn, data: data}, nil
	}
	return ep
}

func (r *replyFirst) Read(p []byte) (int, error) {
	for {
		if r.frame != nil {
			if n, err := r.frame.Read(p); err != io.EOF {
				return n, err
			} else if r.frame = nil; n > 0 {
				return n, nil
			}
		}
		var h rpcHeader
		if err := binary.Read(r.Conn, binary.BigEndian, &h); err != nil {
			return 0, err
		}
		headers := []rpcHeader{h}
		switch {
		case h.Procedure != procVolumeDownload:
		case r.data != nil && h.Type == frameStream && h.Status == statusContinue && h.Length > frameHeader:
			if r.buffer == nil {
				r.buffer = make([]byte, 256<<10) // libvirtd's frames are no larger.
			}
			if _, err := io.CopyBuffer(r.data, io.LimitReader(r.Conn, int64(h.Length)-frameHeader), r.buffer); err != nil {
				return 0, err
			}
			continue
		case h.Serial > r.answered: // A reply can be so late that the next download has begun.
			r.answered = h.Serial
			if h.Type == frameStream { // The stream shows that the call succeeded.
				headers = []rpcHeader{{frameHeader, h.Program, h.Version, h.Procedure, frameReply, h.Serial, 0}, h}
			}
		case h.Type == frameReply && h.Length == frameHeader: // It has been delivered already.
			continue
		}
		raw, err := binary.Append(nil, binary.BigEndian, headers)
		if err != nil {
			return 0, err
		}
		r.frame = io.MultiReader(bytes.NewReader(raw), io.LimitReader(r.Conn, int64(h.Length)-frameHeader))
	}
}
