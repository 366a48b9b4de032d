package consoles

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/vmconnect"
	"github.com/lotuscloud/hcp/internal/rest"
)

// blobTimeout is how long an RDP client may take to send its preconnection blob.
const blobTimeout = 15 * time.Second

// createRDPConsole is for operators only, because the tunnel reaches the host's Windows sign-in.
func (s *Handlers) createRDPConsole(c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	if _, err := s.Needs(c, k, hcp.CapRDPConsole); err != nil {
		return rest.Answer{}, err
	}
	return s.issueConsole(c, k, hcp.ConsoleRDP)
}

// tunnelRDP passes the client's preconnection blob to the driver, which checks it against the VM of this
// console, and then carries the session. It returns why the session ends.
func (v *view) tunnelRDP(ctx context.Context, near *viewer, begin func(func() error)) error {
	received := make(chan struct{})
	begin(func() error { return v.awaitBlob(ctx, received) })
	blob, err := vmconnect.Read(near)
	close(received)
	if err != nil {
		return v.rdpFailure(err)
	}
	far, err := v.open(ctx)
	if err != nil {
		return v.rdpFailure(hcp.AsError(err))
	}
	context.AfterFunc(ctx, func() { _ = far.Close() })
	if _, err = far.Write(blob.Bytes()); err == nil {
		err = vmconnect.ReadResult(far)
	}
	if err != nil {
		return v.rdpFailure(err)
	}
	begin(func() error { return v.listen(ctx, near) }) // A pong is only noticed while near is being read.
	begin(func() error { return v.carry(near, far) })
	return v.carry(far, near)
}

func (v *view) awaitBlob(ctx context.Context, received <-chan struct{}) error {
	late := make(chan struct{})
	defer v.s.Clock.AfterFunc(blobTimeout, func() { close(late) })()
	select {
	case <-late:
		return &ending{hcp.ConsoleRefused, "the client did not send a preconnection blob within " + blobTimeout.String()}
	case <-received:
	case <-ctx.Done():
	}
	return nil
}

// rdpFailure explains an error that occurred before the tunnel was established.
func (v *view) rdpFailure(err error) *ending {
	e, ok := errors.AsType[*hcp.Error](err)
	switch {
	case !ok:
		return v.judge(err)
	case e.Reason == vmconnect.ReasonRefused:
		return &ending{hcp.ConsoleRefused, e.Message}
	}
	v.log.Warn("failed to open an RDP console", slog.String("cause", e.Error()))
	return &ending{hcp.ConsoleNotOpened, e.Message}
}
