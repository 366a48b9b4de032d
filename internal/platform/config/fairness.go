package config

import (
	"fmt"
	"strconv"
)

// Fairness sets how callers share a node and its clusters; see docs/operators/limits.md.
type Fairness struct {
	ReservePercent int
	Waits          int
	Reads          int // 0 derives it from the number of cores.
	ReadQueue      int
	Searches       int // 0 derives it from the number of cores.
	SearchQueue    int
	Bulks          int
	BulkQueue      int
	Consoles       int
	ReservedSlots  int
}

func defaultFairness() Fairness {
	return Fairness{ReservePercent: 10, Waits: 2000, ReadQueue: 4000, SearchQueue: 2000, Bulks: 1, BulkQueue: 512, Consoles: 500, ReservedSlots: 1}
}

func fairnessSettings() []Setting {
	return []Setting{
		zeroTo(50, "api.reserve_percent", "percentage of api.streams, api.waits and each queue that is reserved for light users and operators",
			func(c *Config) *int { return &c.Fairness.ReservePercent }),
		count("api.waits", "maximum number of open waits for jobs and bulk operations per node", func(c *Config) *int { return &c.Fairness.Waits }),
		zeroTo(1000, "api.reads", "concurrent reads per principal and per project; 0 means twice the number of cores, from 4 to 8",
			func(c *Config) *int { return &c.Fairness.Reads }),
		count("api.read_queue", "maximum number of queued reads per node", func(c *Config) *int { return &c.Fairness.ReadQueue }),
		zeroTo(1000, "api.searches", "concurrent filtered or large lists per principal and per project; 0 means half the number of cores, from 1 to 4",
			func(c *Config) *int { return &c.Fairness.Searches }),
		count("api.search_queue", "maximum number of queued filtered or large lists per node", func(c *Config) *int { return &c.Fairness.SearchQueue }),
		count("api.bulks", "concurrent bulk requests per principal and per project", func(c *Config) *int { return &c.Fairness.Bulks }),
		count("api.bulk_queue", "maximum number of queued bulk requests per node", func(c *Config) *int { return &c.Fairness.BulkQueue }),
		count("console.per_project", "maximum number of console sessions and unused console tokens per project",
			func(c *Config) *int { return &c.Fairness.Consoles }),
		zeroTo(1000, "provider.reserved_slots", "concurrency slots of each cluster that are reserved for short operations such as start and stop",
			func(c *Config) *int { return &c.Fairness.ReservedSlots }),
	}
}

func zeroTo(most int, key, usage string, at func(*Config) *int) Setting {
	s := count(key, usage, at)
	s.set = func(c *Config, v string) error {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 || n > most {
			return fmt.Errorf("must be an integer from 0 to %d", most)
		}
		*at(c) = n
		return nil
	}
	return s
}
