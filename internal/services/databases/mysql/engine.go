// Package mysql says what tenants may set in a MySQL database. It does no I/O. Its role is in ./guest.
package mysql

import (
	"crypto/sha1"
	"fmt"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

// Service is the name of the engine.
const Service = "mysql"

// Port is that of vtgate.
const Port = 3306

// MaxConnections is the parameter that limits open transactions and running queries. vtgate accepts any number of clients.
const MaxConnections = "max_connections"

// Engine describes MySQL on Vitess.
func Engine() contract.Engine {
	return contract.Engine{
		Name:         Service,
		Title:        "MySQL",
		Ports:        []int{Port},
		MinMemoryMiB: 2048,
		Parameters:   parameters(),
		Metrics:      []string{contract.MetricLagSeconds, "deadlocks_per_second"},
		MaxNameBytes: 32,
		Reserved:     []string{"root", "vt_"},
		Verifier:     verifier,
	}
}

// parameters has only what MySQL can change while it runs, apart from MaxConnections.
func parameters() map[string]contract.Values {
	onOrOff := contract.OneOf("ON", "OFF")
	return map[string]contract.Values{
		MaxConnections:                         contract.Integer("10", "2000"),
		"cte_max_recursion_depth":              contract.Integer("1", "1000000"),
		"group_concat_max_len":                 contract.Integer("1024", "67108864"),
		"innodb_adaptive_hash_index":           onOrOff,
		"innodb_lock_wait_timeout":             contract.Integer("1", "3600"),
		"innodb_print_all_deadlocks":           onOrOff,
		"innodb_stats_persistent_sample_pages": contract.Integer("1", "10000"),
		"join_buffer_size":                     contract.Integer("131072", "67108864"),
		"lock_wait_timeout":                    contract.Integer("10", "31536000"),
		"max_execution_time":                   contract.Integer("1000", "86400000").Or("0"),
		"sort_buffer_size":                     contract.Integer("262144", "67108864"),
		"tmp_table_size":                       contract.Integer("1048576", "268435456"),
		"transaction_isolation":                contract.OneOf("READ-COMMITTED", "REPEATABLE-READ", "SERIALIZABLE"),
	}
}

// verifier is that of mysql_native_password, which has no salt. vtgate offers no other method for users in a file.
func verifier(password string, _ []byte) string {
	once := sha1.Sum([]byte(password))
	return fmt.Sprintf("*%X", sha1.Sum(once[:]))
}
