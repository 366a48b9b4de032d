package consoles

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/hashicorp/yamux"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport/spice"
)

// mostChannels bounds the connections that one SPICE console has at once. Viewers have one
// each for the session, the picture, the keys, the pointer, the sound and a few devices.
const mostChannels = 16

// channels carries the connections of a SPICE console. Its viewer opens them as streams of
// the one WebSocket, so that one token lets all of them in and one end ends them. begin
// starts what the view waits for; an error ends the view.
func (v *view) channels(ctx context.Context, near *viewer, begin func(func() error)) error {
	conf := yamux.DefaultConfig()
	conf.EnableKeepAlive, conf.AcceptBacklog = false, mostChannels // listen asks whether the viewer is there
	conf.ConnectionWriteTimeout, conf.LogOutput = v.s.Limits.StreamWrite, io.Discard
	streams, err := yamux.Server(near, conf)
	if err != nil {
		return err
	}
	for room := make(chan struct{}, mostChannels); ; {
		stream, err := streams.Accept()
		if err != nil {
			if _, is := errors.AsType[*viewerGone](err); !is {
				err = &viewerGone{err}
			}
			return v.judge(err)
		}
		select {
		case room <- struct{}{}:
			begin(func() error {
				defer func() { <-room }()
				return v.channel(ctx, stream, begin)
			})
		default:
			_ = stream.Close()
		}
	}
}

// channel carries one of them. Viewers and hypervisors open and close channels as they
// like; the main one is the console.
func (v *view) channel(ctx context.Context, near net.Conn, begin func(func() error)) error {
	defer near.Close()
	link, err := spice.ReadLink(near)
	if err != nil {
		return nil //nolint:nilerr // who does not speak SPICE ends its own connection
	}
	far, err := v.open(ctx)
	if err == nil {
		defer far.Close()
		_, err = far.Write(link)
	}
	if err != nil {
		if link.IsMain() {
			return &ending{hcp.ConsoleNotOpened, hcp.AsError(err).Message}
		}
		return nil
	}
	left := make(chan struct{})
	begin(func() error {
		_, _ = io.Copy(far, near)
		close(left)
		_ = far.Close()
		return nil
	})
	_, _ = io.Copy(near, far)
	select {
	case <-left:
	default:
		if link.IsMain() {
			return v.judge(io.EOF)
		}
	}
	return nil
}
