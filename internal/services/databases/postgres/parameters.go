package postgres

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Parameters returns the names of those that tenants may set, sorted.
func Parameters() []string { return slices.Sorted(maps.Keys(parameters())) }

// CheckParameter says why a tenant cannot set a parameter to a value. Whether it fits a VM's memory is the guest's decision.
func CheckParameter(name, value string) error {
	allowed, ok := parameters()[name]
	if !ok {
		return fmt.Errorf("parameter %q cannot be set; use one of %s", name, strings.Join(Parameters(), ", "))
	}
	if !allowed.contains(value) {
		return fmt.Errorf("parameter %s cannot be %q; use %s", name, value, allowed.description)
	}
	return nil
}

// None of these affects durability, replication, authentication or files.
func parameters() map[string]values {
	boolean := oneOf("on", "off", "true", "false")
	timeout := duration("1ms", "24d").or("0")
	threshold := duration("1ms", "24d").or("0").or("-1")
	return map[string]values{
		"autovacuum_analyze_scale_factor":     number("0", "100"),
		"autovacuum_max_workers":              integer("1", "32"),
		"autovacuum_naptime":                  duration("1s", "1d"),
		"autovacuum_vacuum_cost_limit":        integer("1", "10000"),
		"autovacuum_vacuum_scale_factor":      number("0", "100"),
		"checkpoint_completion_target":        number("0", "1"),
		"checkpoint_timeout":                  duration("30s", "1h"),
		"deadlock_timeout":                    duration("10ms", "1h"),
		"default_statistics_target":           integer("1", "10000"),
		"default_transaction_isolation":       oneOf("read committed", "repeatable read"), // Replicas refuse serializable.
		"effective_cache_size":                size("1MB", "8TB"),
		"effective_io_concurrency":            integer("0", "1000"),
		"hot_standby_feedback":                boolean,
		"idle_in_transaction_session_timeout": timeout,
		"idle_session_timeout":                timeout,
		"jit":                                 boolean,
		"lock_timeout":                        timeout,
		"log_autovacuum_min_duration":         threshold,
		"log_lock_waits":                      boolean,
		"log_min_duration_statement":          threshold,
		"log_temp_files":                      size("1kB", "1TB").or("0").or("-1"),
		"maintenance_work_mem":                size("1MB", "1TB"),
		"max_connections":                     integer("25", "10000"),
		"max_locks_per_transaction":           integer("32", "16384"),
		"max_parallel_maintenance_workers":    integer("0", "256"),
		"max_parallel_workers":                integer("0", "256"),
		"max_parallel_workers_per_gather":     integer("0", "256"),
		"max_prepared_transactions":           integer("0", "10000"),
		"max_standby_streaming_delay":         duration("1ms", "10min").or("0"),
		"max_worker_processes":                integer("2", "256"),
		"random_page_cost":                    number("0", "10000"),
		"seq_page_cost":                       number("0", "10000"),
		"shared_buffers":                      size("16MB", "4TB"),
		"statement_timeout":                   timeout,
		"temp_buffers":                        size("1MB", "1TB"),
		"temp_file_limit":                     size("1MB", "1TB"),
		"timezone":                            {"the name of a time zone, such as UTC or Europe/Berlin", timeZone.MatchString},
		"track_io_timing":                     boolean,
		"wal_compression":                     oneOf("off", "pglz", "lz4", "zstd"),
		"work_mem":                            size("64kB", "1TB"),
	}
}

// values is what one parameter accepts.
type values struct {
	description string
	contains    func(string) bool
}

var (
	timeZone = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9/_+-]{0,63}$`)
	// PostgreSQL reads a leading zero as octal.
	whole   = regexp.MustCompile(`^(0|[1-9][0-9]{0,9})([A-Za-z]*)$`)
	decimal = regexp.MustCompile(`^([0-9]{1,9}(?:\.[0-9]{1,9})?)([A-Za-z]*)$`)
)

func (v values) or(special string) values {
	return values{v.description + ", or " + special, func(s string) bool { return s == special || v.contains(s) }}
}

func oneOf(choices ...string) values {
	return values{"one of " + strings.Join(choices, ", "), func(s string) bool { return slices.Contains(choices, s) }}
}

func integer(low, high string) values {
	return between("an integer", whole, map[string]float64{"": 1}, low, high)
}

func number(low, high string) values {
	return between("a number", decimal, map[string]float64{"": 1}, low, high)
}

// Sizes and durations need a unit, because the implied one differs between parameters.
func size(low, high string) values {
	units := map[string]float64{"kB": 1, "MB": 1 << 10, "GB": 1 << 20, "TB": 1 << 30}
	return between("an integer with a unit (kB, MB, GB or TB)", whole, units, low, high)
}

func duration(low, high string) values {
	units := map[string]float64{"ms": 1, "s": 1e3, "min": 60e3, "h": 3600e3, "d": 86400e3}
	return between("an integer with a unit (ms, s, min, h or d)", whole, units, low, high)
}

func between(what string, syntax *regexp.Regexp, units map[string]float64, low, high string) values {
	const invalid = -1 // below every range
	parse := func(s string) float64 {
		parts := syntax.FindStringSubmatch(s)
		if parts == nil || units[parts[2]] == 0 {
			return invalid
		}
		n, _ := strconv.ParseFloat(parts[1], 64)
		return n * units[parts[2]]
	}
	return values{
		description: fmt.Sprintf("%s from %s to %s", what, low, high),
		contains:    func(s string) bool { return parse(low) <= parse(s) && parse(s) <= parse(high) },
	}
}
