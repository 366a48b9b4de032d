package config

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// This file has one constructor for each type of setting.

func text(key, usage string, at func(*Config) *string) Setting {
	return Setting{Key: key, Usage: usage, set: func(c *Config, v string) error { *at(c) = v; return nil },
		get: func(c *Config) string { return *at(c) }}
}

func flagOnly(s Setting) Setting { s.hasNoEnv = true; return s }

func address(key, usage string, at func(*Config) *string) Setting {
	s := text(key, usage, at)
	s.set = func(c *Config, v string) error {
		if _, port, err := net.SplitHostPort(v); err != nil || !isPort(port) {
			return fmt.Errorf("must be host:port with a port from 0 to 65535, for example 127.0.0.1:8080")
		}
		*at(c) = v
		return nil
	}
	return s
}

func maybeAddress(key, usage string, at func(*Config) *string) Setting {
	s := address(key, usage, at)
	set := s.set
	s.set = func(c *Config, v string) error {
		if v == "" {
			*at(c) = ""
			return nil
		}
		return set(c, v)
	}
	return s
}

func choice(key, usage string, at func(*Config) *string, words ...string) Setting {
	s := text(key, usage+" ("+strings.Join(words, ", ")+")", at)
	s.set = func(c *Config, v string) error {
		for _, w := range words {
			if v == w {
				*at(c) = v
				return nil
			}
		}
		return fmt.Errorf("must be one of %s", strings.Join(words, ", "))
	}
	return s
}

func period(key, usage string, at func(*Config) *time.Duration) Setting {
	return Setting{Key: key, Usage: usage, get: func(c *Config) string { return at(c).String() },
		set: func(c *Config, v string) error {
			d, err := time.ParseDuration(v)
			if err != nil || d <= 0 {
				return fmt.Errorf("must be a positive duration with a unit, for example 30s, 5m or 2h")
			}
			*at(c) = d
			return nil
		}}
}

func keep(key, usage string, at func(*Config) *time.Duration) Setting {
	return Setting{Key: key, Usage: usage,
		get: func(c *Config) string {
			if *at(c) == 0 {
				return "forever"
			}
			return at(c).String()
		},
		set: func(c *Config, v string) error {
			d, err := time.ParseDuration(v)
			switch {
			case v == "forever":
				d = 0
			case err != nil || d <= 0:
				return fmt.Errorf("must be a positive duration with a unit, for example 720h, or forever")
			}
			*at(c) = d
			return nil
		}}
}

func count(key, usage string, at func(*Config) *int) Setting {
	return Setting{Key: key, Usage: usage, get: func(c *Config) string { return strconv.Itoa(*at(c)) },
		set: func(c *Config, v string) error {
			n, err := strconv.Atoi(v)
			if err != nil || n <= 0 {
				return fmt.Errorf("must be a positive integer")
			}
			*at(c) = n
			return nil
		}}
}

func onOff(key, usage string, at func(*Config) *bool) Setting {
	return Setting{Key: key, Usage: usage, IsSwitch: true, get: func(c *Config) string { return strconv.FormatBool(*at(c)) },
		set: func(c *Config, v string) error {
			b, err := strconv.ParseBool(v)
			if err != nil {
				return fmt.Errorf("must be true or false")
			}
			*at(c) = b
			return nil
		}}
}

func validated(s Setting, validate func(string) error) Setting {
	set := s.set
	s.set = func(c *Config, v string) error {
		if err := validate(v); err != nil {
			return err
		}
		return set(c, v)
	}
	return s
}
