package config

import "time"

// Takeover configures when a cluster moves away from an owner that cannot reach it.
type Takeover struct {
	Disabled bool
	Delay    time.Duration
	HoldDown time.Duration
}

func defaultTakeover() Takeover { return Takeover{Delay: 30 * time.Second, HoldDown: 5 * time.Minute} }

func takeoverSettings() []Setting {
	return []Setting{
		period("takeover.delay", "how long a cluster's owner must fail to reach it before another node may take it over; also the interval between probes from other nodes",
			func(c *Config) *time.Duration { return &c.Takeover.Delay }),
		period("takeover.hold_down", "minimum time that a cluster stays on a node after a takeover; also how long its default owner must reach it before it returns",
			func(c *Config) *time.Duration { return &c.Takeover.HoldDown }),
		onOff("takeover.disabled", "keep this node's clusters even if only other nodes can reach them", func(c *Config) *bool { return &c.Takeover.Disabled }),
	}
}
