package config

import (
	"strconv"

	"github.com/lotuscloud/hcp/internal/text/scalar"
)

// apply sets a value as it was written. If the setting refuses that, it gets the plain form of what package scalar
// reads: 1024 for 1TiB, 48h0m0s for 2d, true for yes. A text setting thus never sees a changed value.
func (s Setting) apply(c *Config, value string) error {
	refusal := s.set(c, value)
	if refusal == nil {
		return nil
	}
	if n, err := scalar.Quantity(s.Key, value); err == nil && s.set(c, strconv.FormatInt(n, 10)) == nil {
		return nil
	}
	if d, err := scalar.Duration(value); err == nil && s.set(c, d.String()) == nil {
		return nil
	}
	if b, err := scalar.Bool(value); err == nil && s.set(c, strconv.FormatBool(b)) == nil {
		return nil
	}
	return refusal
}
