package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// sharedParameters are those that must agree between the members, and that Patroni therefore takes only from etcd.
func sharedParameters(s *spec) map[string]string {
	shared := map[string]string{
		"max_connections":           "100",
		"max_locks_per_transaction": "64",
		"max_prepared_transactions": "0",
		"max_worker_processes":      "8",
	}
	for name, standard := range shared {
		shared[name] = cmp.Or(s.Parameters[name], standard)
	}
	return shared
}

// settings returns the part of postgresql.conf that is not Patroni's.
func settings(s *spec, m member.Machine) string {
	values := map[string]string{
		"shared_buffers":                megabytes(m.Memory / 4),
		"effective_cache_size":          megabytes(m.Memory * 3 / 4),
		"maintenance_work_mem":          megabytes(min(m.Memory/16, 2*gib)),
		"work_mem":                      megabytes(max(m.Memory/1024, 4*mib)),
		"max_wal_size":                  megabytes(min(max(m.Disk/10, 80*mib), 16*gib)),
		"max_slot_wal_keep_size":        megabytes(m.Disk / 5),
		"temp_file_limit":               megabytes(min(m.Disk/4, 1024*gib)),
		"default_transaction_read_only": strconv.FormatBool(m.IsNearlyFull),
	}
	if s.Backups != nil {
		values["archive_command"] = imageDir + "/pgbackrest-push.sh %p"
	}
	for _, database := range s.Databases {
		if slices.Contains(database.Extensions, "pg_stat_statements") {
			values["compute_query_id"] = "on"
		}
	}
	maps.Copy(values, s.Parameters)
	return "include '" + imageDir + "/postgresql.conf'\n" + lines("%s = '%s'\n", values)
}

func megabytes(bytes int64) string { return fmt.Sprintf("%dMB", bytes/mib) }

func lines(format string, values map[string]string) string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&text, format, key, values[key])
	}
	return text.String()
}

// accessRules returns pg_hba.conf. The superuser has no password: it needs a member's address and a member's certificate.
func accessRules(s *spec) string {
	rules := []string{"local all,replication postgres peer map=system"}
	for _, peer := range s.Peers {
		rules = append(rules, "hostssl postgres,replication postgres "+peer.Address+"/32 trust clientcert=verify-ca")
	}
	rules = append(rules, "host all postgres all reject", "host postgres,template1 all all reject")
	if !s.IsClosed {
		const pooler = "127.0.0.1/32"
		rules = append(rules, "hostssl all all all scram-sha-256", "host all all "+pooler+" scram-sha-256")
	}
	return strings.Join(rules, "\n") + "\n"
}

func poolerUsers(s *spec) string {
	if s.IsClosed {
		return ""
	}
	return lines("%q %q\n", s.Users)
}

func poolerLimits(s *spec) string {
	connections, _ := strconv.Atoi(sharedParameters(s)["max_connections"])
	return fmt.Sprintf("default_pool_size = %d\n", connections/5)
}

var invalidParameter = regexp.MustCompile(`invalid value for parameter.*|\S+ is outside the valid range.*`)

// tryParameters has PostgreSQL read the settings and size its shared memory, which it cannot do in a directory that is in use.
func tryParameters(ctx context.Context, s *spec) error {
	if len(s.Parameters) == 0 {
		return nil
	}
	m, err := member.Measure(member.Machine{})
	if err != nil {
		return err
	}
	if err := writeConfig("candidate.conf", settings(s, m)); err != nil {
		return err
	}
	if member.IsAbsent(probeDir) {
		if _, err := runAsPostgres(ctx, imageDir+"/initialize.sh", probeDir); err != nil {
			return err
		}
	}
	out, err := runAsPostgres(ctx, binDir+"/postgres", "-C", "shared_memory_size",
		"-D", probeDir, "--ssl=off", "--config-file="+configDir+"/candidate.conf")
	if cause := invalidParameter.FindString(member.OutputOf(err)); cause != "" {
		return agent.Rejection("PostgreSQL refuses the parameters: " + cause)
	}
	if err != nil {
		return err
	}
	needed, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	if limit := m.Memory * 6 / 10 / mib; needed > limit {
		return agent.Rejection(fmt.Sprintf("the parameters need %d MiB of shared memory, and this flavor allows %d MiB; "+
			"lower shared_buffers, max_connections or max_locks_per_transaction, or use a larger flavor", needed, limit))
	}
	return err
}

// writeSettings returns a version that covers all that PostgreSQL reads in a reload. The caller holds settingsMu.
func (r *role) writeSettings(s *spec) (m member.Machine, version string, err error) {
	if m, err = member.Measure(r.current().sizedFor); err != nil {
		return m, "", err
	}
	if s.Backups != nil {
		if err := writeConfig(ownRepository, repositoryConfig(s.Backups.Repository)); err != nil {
			return m, "", err
		}
	}
	text, rules := settings(s, m), accessRules(s)
	version = member.Digest(text, rules, s.TLS.Certificate)
	return m, version, errors.Join(
		writeConfig("ca.pem", s.TLS.CA),
		writeConfig("member.pem", s.TLS.Certificate+"\n"+s.TLS.Key), // One file, so that no reader sees half of a renewal.
		writeConfig("member.env", "MEMBER="+s.Member+"\n"),
		writeConfig("pg_hba.conf", rules),
		writeConfig("postgresql.conf", text+"hcp.version = '"+version+"'\n"),
	)
}

// loadSettings returns once PostgreSQL runs with the settings for the current document and machine.
func (r *role) loadSettings(ctx context.Context) error {
	r.settingsMu.Lock()
	defer r.settingsMu.Unlock()
	st := r.current()
	m, version, err := r.writeSettings(st.spec)
	if err != nil {
		return err
	}
	return session(ctx, systemDatabase, func(db *pgx.Conn) error {
		err := r.chores.Await(ctx, 10*time.Second, "PostgreSQL to load its settings", func() (bool, error) {
			reloaded, err := db.Exec(ctx, `SELECT pg_reload_conf() WHERE current_setting('hcp.version') <> $1`, version)
			return reloaded.RowsAffected() == 0, err
		})
		if err == nil && m.IsNearlyFull && !st.sizedFor.IsNearlyFull {
			// The read-only default does not affect transactions that have begun.
			_, err = db.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM `+tenantSessions+` AND backend_xid IS NOT NULL`)
		}
		if err == nil {
			r.update(func(st *state) { st.sizedFor = m })
		}
		return err
	})
}
