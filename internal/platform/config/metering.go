package config

import (
	"errors"
	"time"
)

// Metering configures the usage meter.
type Metering struct {
	Disabled bool
	Period   time.Duration
	Keep     time.Duration // 0: forever
}

const day = 24 * time.Hour

func defaultMetering() Metering { return Metering{Period: day} }

func meteringSettings() []Setting {
	closing := period("metering.period", "how often all open usage intervals are closed and reported, counted from 00:00 UTC",
		func(c *Config) *time.Duration { return &c.Metering.Period })
	closing.set = func(c *Config, v string) error {
		d, err := time.ParseDuration(v)
		if err != nil || d < time.Minute || day%d != 0 || d%time.Second != 0 {
			return errors.New("must be a duration from 1m to 24h that divides a day, for example 15m, 1h or 24h")
		}
		c.Metering.Period = d
		return nil
	}
	return []Setting{
		closing,
		keep("metering.keep", "how long closed usage intervals are kept", func(c *Config) *time.Duration { return &c.Metering.Keep }),
		onOff("metering.disabled", "close all usage intervals and record no more usage", func(c *Config) *bool { return &c.Metering.Disabled }),
	}
}
