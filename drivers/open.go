package drivers

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Config is what a driver needs to reach one cluster.
type Config struct {
	Cluster     hcp.ClusterID
	Endpoint    string // as registered; several hosts comma-separated
	Options     map[string]string
	Credentials hcp.SecretBytes // opened JSON; nil when the cluster needs none
	// CallTimeout bounds each provider call; 30 s when zero.
	CallTimeout time.Duration
	Now         func() time.Time // the machine's clock when nil
	Log         *slog.Logger     // silent when nil
	// FormatEnabled reports whether the driver may write a format. The answer can change from
	// false to true while the driver is open. When nil, no format is enabled.
	FormatEnabled func(hcp.Format) bool
	// ProbeOnly means that this node does not own the cluster and calls only Probe, to find out
	// which hosts it reaches. The driver must not set up or repair anything.
	ProbeOnly bool
}

// WithDefaults fills in what may be left out. The log names the cluster.
func (c Config) WithDefaults() Config {
	if c.CallTimeout <= 0 {
		c.CallTimeout = 30 * time.Second
	}
	if c.Now == nil {
		c.Now = clock.Real().Now
	}
	if c.FormatEnabled == nil {
		c.FormatEnabled = func(hcp.Format) bool { return false }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.Log = c.Log.With("cluster", string(c.Cluster))
	return c
}

// Opener makes a driver. It checks the configuration (INVALID_REQUEST with
// fields) and does not need the provider to answer: an unreachable provider
// shows at Probe.
type Opener func(ctx context.Context, cfg Config) (Driver, error)

// Openers by driver name; built by hand in cmd.
type Openers map[string]Opener
