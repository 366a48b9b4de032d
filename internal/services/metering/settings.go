package metering

import (
	"errors"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/config"
)

// Settings returns the configuration keys of the service.
func Settings() []config.Setting {
	return []config.Setting{periodOption().Setting, keepOption().Setting, disabledOption().Setting}
}

// With returns c with the values of the settings.
func (c Config) With(settings config.Config) Config {
	c.Period, c.Keep, c.Disabled = periodOption().Of(settings), keepOption().Of(settings), disabledOption().Of(settings)
	return c
}

func periodOption() config.Option[time.Duration] {
	const day = 24 * time.Hour
	period := config.Duration("metering.period", "how often all open usage intervals are closed and reported, counted from 00:00 UTC", day)
	return period.Validated(func(text string) error {
		d, err := time.ParseDuration(text)
		if err != nil || d < time.Minute || day%d != 0 || d%time.Second != 0 {
			return errors.New("must be a duration from 1m to 24h that divides a day, for example 15m, 1h or 24h")
		}
		return nil
	})
}

func keepOption() config.Option[time.Duration] {
	return config.Retention("metering.keep", "how long closed usage intervals are kept")
}

func disabledOption() config.Option[bool] {
	return config.Switch("metering.disabled", "close all usage intervals and record no more usage")
}
