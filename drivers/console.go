package drivers

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ConsoleOpener opens the screen or the serial line of a running machine.
type ConsoleOpener interface {
	// OpenConsole dials from this process; no address, ticket or credential of the
	// provider leaves the driver. ctx is the life of the session, not of the call: the
	// driver bounds the opening by itself. The marker of vm is checked first, as before
	// every force: a console onto the machine of a stranger gives it away. CONFLICT
	// "not_running". FEATURE_NOT_SUPPORTED "console_type": the cluster has no console of
	// that type, and nothing was sent.
	OpenConsole(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (Console, error)
}

// Console is one open session. Its bytes are those of the protocol, from the
// first one on; the driver says nothing and hides nothing.
//
// The type rdp is an exception: the driver checks the client's preconnection blob and
// reports the result before the host's first byte (see internal/compute/vmconnect).
type Console struct {
	// ReadWriteCloser ends with Close, with the session's ctx, and when the machine goes off.
	io.ReadWriteCloser
	Type hcp.ConsoleType
	// Password is what the protocol will ask for, good for this session only; empty: nothing.
	Password string
}
