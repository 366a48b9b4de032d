package config

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Option is a setting that a service declares in its own folder.
type Option[T any] struct {
	Setting
	byDefault T
}

// options are the settings of the services with the values that were given. Copies of a Config share them, so they never change.
type options struct {
	settings []Setting
	values   map[string]any
}

// Duration declares a positive duration.
func Duration(key, usage string, byDefault time.Duration) Option[time.Duration] {
	return newOption(period, key, usage, byDefault)
}

// Retention declares a positive duration or "forever", which is the default and reads as zero.
func Retention(key, usage string) Option[time.Duration] { return newOption(keep, key, usage, 0) }

// Switch declares a flag that is off by default.
func Switch(key, usage string) Option[bool] { return newOption(onOff, key, usage, false) }

// Text declares a string.
func Text(key, usage, byDefault string) Option[string] { return newOption(text, key, usage, byDefault) }

// Address declares a host:port that is empty by default.
func Address(key, usage string) Option[string] { return newOption(maybeAddress, key, usage, "") }

// Choice declares one of several words, of which the first is the default.
func Choice(key, usage string, words ...string) Option[string] {
	oneOf := func(key, usage string, at func(*Config) *string) Setting { return choice(key, usage, at, words...) }
	return newOption(oneOf, key, usage, words[0])
}

// Count declares a positive integer.
func Count(key, usage string, byDefault int) Option[int] {
	return newOption(count, key, usage, byDefault)
}

// Items splits a comma-separated text, which is also what a list in the file becomes.
func Items(value string) []string { return list(value) }

// Networks parses comma-separated IP addresses and networks.
func Networks(value string) ([]netip.Prefix, error) { return prefixes(value) }

func newOption[T any](constructor func(key, usage string, at func(*Config) *T) Setting, key, usage string, byDefault T) Option[T] {
	storedIn := func(value *T) Setting { return constructor(key, usage, func(*Config) *T { return value }) }
	o := Option[T]{Setting: storedIn(nil), byDefault: byDefault}
	o.get = func(c *Config) string {
		value := o.Of(*c)
		return storedIn(&value).get(c)
	}
	o.set = func(c *Config, text string) error {
		var value T
		if err := storedIn(&value).set(c, text); err != nil {
			return err
		}
		changed := options{settings: c.options.settings, values: map[string]any{}}
		maps.Copy(changed.values, c.options.values)
		changed.values[key] = value
		c.options = &changed
		return nil
	}
	return o
}

// Validated returns the option with a check that runs before its text is parsed.
func (o Option[T]) Validated(validate func(text string) error) Option[T] {
	o.Setting = validated(o.Setting, validate)
	return o
}

// Redacted returns the option with a function that hides the credentials in its value wherever that is printed.
func (o Option[T]) Redacted(redact func(text string) string) Option[T] {
	get := o.get
	o.get = func(c *Config) string { return redact(get(c)) }
	o.isRedacted = func(c *Config) bool { return redact(get(c)) != get(c) }
	return o
}

// Of returns the option's value in c.
func (o Option[T]) Of(c Config) T {
	if c.options != nil {
		if value, isGiven := c.options.values[o.Key].(T); isGiven {
			return value
		}
	}
	return o.byDefault
}

// With returns defaults that also have the settings of the services.
func (c Config) With(settings []Setting) Config {
	c.options = &options{settings: settings}
	return c
}

// Settings returns the general settings, and then those given to With.
func (c Config) Settings() []Setting {
	if c.options == nil {
		return Settings()
	}
	return slices.Concat(Settings(), c.options.settings)
}
