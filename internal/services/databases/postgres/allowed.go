package postgres

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Extensions returns those that tenants may install, sorted. None of them reaches files, programs or the network.
func Extensions() []string {
	return []string{
		"btree_gin", "btree_gist", "citext", "cube", "dict_int", "fuzzystrmatch", "hstore", "intarray", "isn", "lo", "ltree",
		"pg_stat_statements", "pg_trgm", "pgcrypto", "seg", "tablefunc", "tcn", "tsm_system_rows", "tsm_system_time", "unaccent",
		"uuid-ossp",
	}
}

var identifier = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)

// CheckName says why a tenant cannot give a user or a logical database this name.
func CheckName(name string) error {
	reserved := []string{
		"all", "current_role", "current_user", "none", "pgbouncer", "postgres", "public", "replication", "session_user",
		"template0", "template1",
	}
	switch {
	case !identifier.MatchString(name):
		return fmt.Errorf("%q is not a valid name; use 1 to 63 lowercase letters, digits and underscores, with no digit first", name)
	case name == Admin || name == DefaultDatabase:
		return fmt.Errorf("every database has the user %q and the logical database %q; choose another name", Admin, DefaultDatabase)
	case strings.HasPrefix(name, "pg_") || strings.HasPrefix(name, "hcp_"):
		return fmt.Errorf("%q starts with pg_ or hcp_, which are reserved; choose another name", name)
	case slices.Contains(reserved, name):
		return fmt.Errorf("%q is reserved; choose another name", name)
	}
	return nil
}

// Verifier returns what PostgreSQL stores for a password of printable ASCII (SCRAM-SHA-256, RFC 5803). The salt should be
// 16 random bytes.
func Verifier(password string, salt []byte) string {
	const iterations = 4096
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		panic(err) // Only a salt that is too short for FIPS 140 mode causes this.
	}
	derive := func(label string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	stored := sha256.Sum256(derive("Client Key"))
	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(stored[:]), encode(derive("Server Key")))
}
