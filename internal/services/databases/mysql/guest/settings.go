package guest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

const mib, gib = 1 << 20, 1 << 30

// Each of vttablet's pools, for transactions, queries and streams, may have all of a tenant's connections.
const pools, internalConnections, defaultConnections = 3, 100, 100

// serverID is also the number of the member's tablet. Members are named m1, m2 and so on.
func serverID(name string) string { return strings.TrimPrefix(name, "m") }

func tabletAlias(name string) string { return cell + "-" + serverID(name) }

func connections(s *member.Spec) int64 {
	if n, err := strconv.ParseInt(s.Parameters[mysql.MaxConnections], 10, 64); err == nil {
		return n
	}
	return defaultConnections
}

// serverSettings leaves memory to Vitess, to the rest of MySQL, and to a trial restore.
func serverSettings(s *member.Spec) string {
	settings := map[string]any{
		"server_id":                serverID(s.Member),
		"innodb_buffer_pool_size":  max(min((s.Memory-3*gib/2)*2/3, s.Disk), 128*mib),
		"innodb_redo_log_capacity": min(max(s.Disk/20, 64*mib), 4*gib) / mib * mib,
	}
	for name, value := range s.Parameters {
		settings[name] = value
	}
	settings[mysql.MaxConnections] = pools*connections(s) + internalConnections
	// A session with a temporary table or a named lock leaves its pool, and must not take the connections of replication.
	settings["max_user_connections"] = pools*connections(s) + internalConnections/2
	text := "!include " + imageDir + "/base.cnf\n!include " + imageDir + "/member.cnf\n[mysqld]\n"
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		text += fmt.Sprintf("%s = %v\n", name, settings[name])
	}
	return text
}

func writeFiles(s *member.Spec) error {
	variables := fmt.Sprintf("MEMBER=%s\nTABLET=%s\nCONNECTIONS=%d\n", s.Member, tabletAlias(s.Member), connections(s))
	return errors.Join(
		account.MakeDir(tmpDir),
		account.WriteFile(member.ConfigDir+"/member.env", variables),
		account.WriteFile(member.ConfigDir+"/my.cnf", serverSettings(s)),
	)
}

// setParameters changes those that need no restart.
func (e *engine) setParameters(ctx context.Context, s *member.Spec) error {
	var assignments []string
	var values []any
	for name := range mysql.Engine().Parameters {
		value, isSet := s.Parameters[name]
		switch number, err := strconv.ParseInt(value, 10, 64); {
		case name == mysql.MaxConnections:
		case !isSet:
			assignments = append(assignments, "GLOBAL "+name+" = DEFAULT")
		case err == nil:
			assignments, values = append(assignments, "GLOBAL "+name+" = ?"), append(values, number)
		default:
			assignments, values = append(assignments, "GLOBAL "+name+" = ?"), append(values, value)
		}
	}
	_, err := e.db.ExecContext(ctx, "SET "+strings.Join(assignments, ", "), values...)
	return err
}

// loadCertificate restarts Vitess after a renewal, because that reads a certificate only once.
func (e *engine) loadCertificate(ctx context.Context, s *member.Spec) error {
	const path = member.ConfigDir + "/loaded"
	wanted := member.Digest(s.TLS.Certificate)
	if loaded, err := os.ReadFile(path); err == nil && string(loaded) != wanted {
		if err := execute(ctx, e.db, "ALTER INSTANCE RELOAD TLS"); err != nil {
			return err
		}
		if err := member.Systemctl(ctx, "try-restart", tabletUnit, failoverUnit); err != nil {
			return err
		}
	}
	return account.WriteFile(path, wanted)
}
