// Package mongodb says what tenants may set in a MongoDB database. It does no I/O. Its role is in ./guest.
package mongodb

import "github.com/lotuscloud/hcp/internal/services/databases/contract"

// Service is the name of the engine.
const Service = "mongodb"

// Port is that of mongod.
const Port = 27017

// Engine describes MongoDB.
func Engine() contract.Engine {
	return contract.Engine{
		Name:         Service,
		Title:        "MongoDB",
		Ports:        []int{Port},
		MinMemoryMiB: 1024,
		// A running server accepts each of these.
		Parameters: map[string]contract.Values{
			"allowDiskUseByDefault":                  contract.OneOf("true", "false"),
			"cursorTimeoutMillis":                    contract.Integer("1000", "86400000"),
			"maxTransactionLockRequestTimeoutMillis": contract.Integer("0", "60000"),
			"minSnapshotHistoryWindowInSeconds":      contract.Integer("0", "3600"),
			"transactionLifetimeLimitSeconds":        contract.Integer("1", "3600"),
		},
		HasLogicalDatabases: true,
		Metrics:             []string{contract.MetricLagSeconds},
		MaxNameBytes:        63,
		Reserved:            []string{"__", "config", "local"},
		Verifier:            contract.SCRAM(15000),
		SaltBytes:           28, // The server accepts no other length.
	}
}
