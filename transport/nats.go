package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

type natsBus struct {
	conn       *nats.Conn
	log        *slog.Logger
	isEmbedded bool
	closed     chan struct{}
}

// reconnectPause is how long a client waits between two tries to come back.
const reconnectPause = 100 * time.Millisecond

// maxPayload is what one message may carry; what is larger goes over a stream.
const maxPayload = 900 << 10

var _ Bus = (*natsBus)(nil)

func connect(log *slog.Logger, url string, opts ...nats.Option) (*natsBus, error) {
	const disconnected = "this node is not connected to NATS"
	bus := &natsBus{log: log, closed: make(chan struct{})}
	opts = append(opts,
		nats.Name("hcpd"), nats.MaxReconnects(-1), nats.DrainTimeout(3*time.Second),
		nats.ReconnectWait(reconnectPause), nats.ReconnectJitter(reconnectPause, reconnectPause),
		// Nothing is kept for later: a request that is sent late is one too many.
		nats.ReconnectBufSize(-1), nats.PingInterval(pingEvery), nats.MaxPingsOutstanding(pingsOut),
		// Rejected credentials can be renewed; by default, the client would give up for good.
		nats.IgnoreAuthErrorAbort(),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { faultlog.Warn(log, err, disconnected) }),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { faultlog.Warn(log, err, disconnected) }),
		nats.ReconnectHandler(func(*nats.Conn) { faultlog.Warn(log, nil, disconnected) }),
		nats.ClosedHandler(func(*nats.Conn) { close(bus.closed) }),
		nats.ErrorHandler(func(_ *nats.Conn, sub *nats.Subscription, err error) {
			subject := ""
			if sub != nil {
				subject = sub.Subject
			}
			faultlog.Warn(log, err, "NATS reported an error", "subject", subject)
		}))
	conn, err := nats.Connect(url, opts...)
	if err != nil {
		return nil, fmt.Errorf("connect to NATS: %w", err)
	}
	bus.conn = conn
	return bus, nil
}

func (b *natsBus) Request(ctx context.Context, subject string, payload []byte) ([]byte, error) {
	if err := CheckSize(payload); err != nil {
		return nil, err
	}
	msg, err := b.conn.RequestWithContext(ctx, subject, payload)
	if err != nil {
		return nil, busError(err)
	}
	return msg.Data, nil
}

// busError says in the contract's words what a caller can act on.
func busError(err error) error {
	switch {
	case errors.Is(err, nats.ErrConnectionReconnecting), errors.Is(err, nats.ErrReconnectBufExceeded),
		errors.Is(err, nats.ErrConnectionClosed), errors.Is(err, nats.ErrConnectionDraining), errors.Is(err, nats.ErrDisconnected):
		return ErrDisconnected
	case errors.Is(err, nats.ErrNoResponders):
		return ErrNoResponders
	}
	return err
}

// Flush is a round trip to the server, of 5 s at most.
func (b *natsBus) Flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return busError(b.conn.FlushWithContext(ctx))
}

// IsEmbedded reports whether the server is in this process.
func (b *natsBus) IsEmbedded() bool { return b.isEmbedded }

func (b *natsBus) Serve(subject string, handle func([]byte, func([]byte))) (func(), error) {
	return b.subscribe(subject, func(m *nats.Msg) {
		handle(m.Data, func(answer []byte) {
			err := CheckSize(answer)
			if err == nil {
				err = busError(m.Respond(answer))
			}
			// A requester that does not hear re-reads; there is nobody else to tell.
			if err != nil && !errors.Is(err, ErrDisconnected) {
				b.log.Warn("failed to send a response", "subject", subject, "err", err)
			}
		})
	})
}

func (b *natsBus) Publish(subject string, payload []byte) error {
	if err := CheckSize(payload); err != nil {
		return err
	}
	return busError(b.conn.Publish(subject, payload))
}

func (b *natsBus) Subscribe(subject string, handle func([]byte)) (func(), error) {
	return b.subscribe(subject, func(m *nats.Msg) { handle(m.Data) })
}

// CheckSize refuses what one message cannot carry.
func CheckSize(payload []byte) error {
	if len(payload) > maxPayload {
		return hcp.Errorf(hcp.CodeInternal, "message_too_large", "a message between nodes is %d bytes, which exceeds the limit of %d", len(payload), maxPayload).
			WithHint("request less data at once; bulk data must use a peer stream")
	}
	return nil
}

func (b *natsBus) subscribe(subject string, handle nats.MsgHandler) (func(), error) {
	sub, err := b.conn.Subscribe(subject, handle)
	if err != nil {
		return nil, fmt.Errorf("subscribe to %s: %w", subject, busError(err))
	}
	return func() { _ = sub.Unsubscribe() }, nil
}

// Close answers what has arrived, then ends. Drain works in the background; the
// closed handler says when it is over.
func (b *natsBus) Close() {
	if err := b.conn.Drain(); err != nil {
		b.conn.Close()
	}
	<-b.closed
}
