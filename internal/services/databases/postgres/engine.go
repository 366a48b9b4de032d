// Package postgres says what tenants may set in a PostgreSQL database. It does no I/O. Its role is in ../guest.
package postgres

import "github.com/lotuscloud/hcp/internal/services/databases/contract"

// Service is the name of the engine.
const Service = "postgres"

// The ports of PostgreSQL and PgBouncer.
const Port, PoolerPort = 5432, 6432

// Engine describes PostgreSQL.
func Engine() contract.Engine {
	return contract.Engine{
		Name:         Service,
		Title:        "PostgreSQL",
		Ports:        []int{Port, PoolerPort},
		MinMemoryMiB: 512,
		Parameters:   parameters(),
		// None of these reaches files, programs or the network.
		Extensions: []string{
			"btree_gin", "btree_gist", "citext", "cube", "dict_int", "fuzzystrmatch", "hstore", "intarray", "isn", "lo", "ltree",
			"pg_stat_statements", "pg_trgm", "pgcrypto", "seg", "tablefunc", "tcn", "tsm_system_rows", "tsm_system_time", "unaccent",
			"uuid-ossp",
		},
		HasLogicalDatabases: true,
		Metrics:             []string{contract.MetricLagBytes, "unarchived_wal_files", "deadlocks_per_second"},
		MaxNameBytes:        63,
		Reserved: []string{
			"all", "current_role", "current_user", "none", "pg_", "pgbouncer", "postgres", "public", "replication", "session_user",
			"template0", "template1",
		},
		Verifier:  contract.SCRAM(4096),
		SaltBytes: 16,
	}
}
