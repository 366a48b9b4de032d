package postgres

import (
	"regexp"
	"strings"
	"time"
	_ "time/tzdata" // The container image has no time zones.

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

var zoneName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9/_+-]{0,63}$`)

// isTimeZone also accepts what PostgreSQL takes besides the exact names: utc, and POSIX offsets such as UTC+3.
func isTimeZone(name string) bool {
	exists := func(spelling string) bool {
		_, err := time.LoadLocation(spelling)
		return err == nil && spelling != "Local" // That is Go's own name for the zone of this computer.
	}
	return exists(name) || exists(strings.ToUpper(name)) || strings.ContainsAny(name, "0123456789") && !strings.Contains(name, "/")
}

// None of these affects durability, replication, authentication or files.
func parameters() map[string]contract.Values {
	boolean := contract.OneOf("on", "off", "true", "false")
	timeout := duration("1ms", "24d").Or("0")
	threshold := duration("1ms", "24d").Or("0").Or("-1")
	timeZone := contract.Values{
		Description: "the name of a time zone, such as UTC or Europe/Berlin",
		Contains:    zoneName.MatchString,
		IsKnown:     isTimeZone,
	}
	return map[string]contract.Values{
		"autovacuum_analyze_scale_factor":     contract.Number("0", "100"),
		"autovacuum_max_workers":              contract.Integer("1", "32"),
		"autovacuum_naptime":                  duration("1s", "1d"),
		"autovacuum_vacuum_cost_limit":        contract.Integer("1", "10000"),
		"autovacuum_vacuum_scale_factor":      contract.Number("0", "100"),
		"checkpoint_completion_target":        contract.Number("0", "1"),
		"checkpoint_timeout":                  duration("30s", "1h"),
		"deadlock_timeout":                    duration("10ms", "1h"),
		"default_statistics_target":           contract.Integer("1", "10000"),
		"default_transaction_isolation":       contract.OneOf("read committed", "repeatable read"), // Replicas refuse serializable.
		"effective_cache_size":                size("1MB", "8TB"),
		"effective_io_concurrency":            contract.Integer("0", "1000"),
		"hot_standby_feedback":                boolean,
		"idle_in_transaction_session_timeout": timeout,
		"idle_session_timeout":                timeout,
		"jit":                                 boolean,
		"lock_timeout":                        timeout,
		"log_autovacuum_min_duration":         threshold,
		"log_lock_waits":                      boolean,
		"log_min_duration_statement":          threshold,
		"log_temp_files":                      size("1kB", "1TB").Or("0").Or("-1"),
		"maintenance_work_mem":                size("1MB", "1TB"),
		"max_connections":                     contract.Integer("25", "10000"),
		"max_locks_per_transaction":           contract.Integer("32", "16384"),
		"max_parallel_maintenance_workers":    contract.Integer("0", "256"),
		"max_parallel_workers":                contract.Integer("0", "256"),
		"max_parallel_workers_per_gather":     contract.Integer("0", "256"),
		"max_prepared_transactions":           contract.Integer("0", "10000"),
		"max_standby_streaming_delay":         duration("1ms", "10min").Or("0"),
		"max_worker_processes":                contract.Integer("2", "256"),
		"random_page_cost":                    contract.Number("0", "10000"),
		"seq_page_cost":                       contract.Number("0", "10000"),
		"shared_buffers":                      size("16MB", "4TB"),
		"statement_timeout":                   timeout,
		"temp_buffers":                        size("1MB", "1TB"),
		"temp_file_limit":                     size("1MB", "1TB"),
		"timezone":                            timeZone,
		"track_io_timing":                     boolean,
		"wal_compression":                     contract.OneOf("off", "pglz", "lz4", "zstd"),
		"work_mem":                            size("64kB", "1TB"),
	}
}

// Sizes and durations need a unit, because the implied one differs between parameters.
func size(low, high string) contract.Values {
	return contract.WithUnit("kB, MB, GB or TB", map[string]float64{"kB": 1, "MB": 1 << 10, "GB": 1 << 20, "TB": 1 << 30}, low, high)
}

func duration(low, high string) contract.Values {
	return contract.WithUnit("ms, s, min, h or d", map[string]float64{"ms": 1, "s": 1e3, "min": 60e3, "h": 3600e3, "d": 86400e3}, low, high)
}
