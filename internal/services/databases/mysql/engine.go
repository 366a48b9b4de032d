// Package mysql says what tenants may set in a MySQL database. It does no I/O. Its role is in ./guest.
package mysql

import (
	"crypto/sha256"
	"fmt"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

// Service is the name of the engine.
const Service = "mysql"

// Port is that of vtgate.
const Port = 3306

// Engine describes MySQL on Vitess.
func Engine() contract.Engine {
	return contract.Engine{
		Name:         Service,
		Title:        "MySQL",
		Ports:        []int{Port},
		MinMemoryMiB: 2048,
		Parameters:   map[string]contract.Values{"innodb_lock_wait_timeout": contract.Integer("1", "3600")},
		Metrics:      []string{contract.MetricLagSeconds, "deadlocks_per_second"},
		MaxNameBytes: 32,
		Reserved:     []string{"root", "vt_"},
		Verifier:     verifier,
	}
}

// verifier is what vtgate stores for caching_sha2_password, which has no salt.
func verifier(password string, _ []byte) string {
	once := sha256.Sum256([]byte(password))
	return fmt.Sprintf("*%X", sha256.Sum256(once[:]))
}
