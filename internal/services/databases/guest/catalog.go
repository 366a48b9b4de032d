package guest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
)

// schema has what must survive a failover. A restore drops it.
const schema = `
	CREATE SCHEMA IF NOT EXISTS hcp;
	CREATE TABLE IF NOT EXISTS hcp.state (generation bigint, bucket text, bucket_since timestamptz, verified_at timestamptz);
	CREATE TABLE IF NOT EXISTS hcp.tasks (id text PRIMARY KEY, timeline int, database oid, result text);
	INSERT INTO hcp.state SELECT 0 WHERE NOT EXISTS (SELECT FROM hcp.state)`

// catalog is what exists.
type catalog struct {
	verifiers map[string]string // by user, and empty for one who cannot log in
	owners    map[string]string // by logical database
}

// changes returns the transactions that give a catalog the users and logical databases of a checked configuration.
func (have catalog) changes(want contract.Config) []string {
	var statements []string
	add := func(format string, args ...any) { statements = append(statements, fmt.Sprintf(format, args...)) }
	for _, name := range slices.Sorted(maps.Keys(want.Users)) {
		current, exists := have.verifiers[name]
		if !exists {
			add(`CREATE ROLE %s ROLE %s`, quote(name), quote(contract.Admin))
		}
		if current != want.Users[name] {
			add(`ALTER ROLE %s LOGIN PASSWORD '%s'`, quote(name), want.Users[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have.verifiers)) {
		if have.verifiers[name] != "" && want.Users[name] == "" {
			add(`ALTER ROLE %s NOLOGIN PASSWORD NULL`, quote(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want.Databases)) {
		owner := want.Databases[name].Owner
		if current, exists := have.owners[name]; !exists {
			add(`CREATE DATABASE %s OWNER %s TEMPLATE template0`, quote(name), quote(owner))
		} else if current != owner {
			add(`ALTER DATABASE %s OWNER TO %s`, quote(name), quote(owner))
		}
	}
	return statements
}

// reconcile puts users, logical databases and extensions in force, if this is the primary and no newer document has been.
func (r *role) reconcile(ctx context.Context, s *spec) error {
	r.catalogMu.Lock()
	defer r.catalogMu.Unlock()
	return session(ctx, systemDatabase, func(db *pgx.Conn) error {
		timeline, err := value[int](ctx, db, `SELECT `+primaryTimeline)
		if err != nil || timeline == 0 {
			return err
		}
		isNewest, err := claimGeneration(ctx, db, s)
		if err != nil {
			return err
		}
		if isNewest {
			// A tenant's lock or object can make one change fail, which must stop neither the others nor the backups.
			err = errors.Join(changeCatalog(ctx, db, s), endSessions(ctx, s), installExtensions(ctx, s))
		}
		r.update(func(st *state) {
			st.reconciled, st.reconciledTimeline = s, timeline
			st.catalogErr = err
		})
		if err != nil {
			return err
		}
		return commit(ctx)
	})
}

func claimGeneration(ctx context.Context, db *pgx.Conn, s *spec) (isNewest bool, err error) {
	if _, err := db.Exec(ctx, schema); err != nil {
		return false, err
	}
	updated, err := db.Exec(ctx, `
		UPDATE hcp.state SET generation = $1, bucket = $2,
			bucket_since = CASE bucket WHEN $2 THEN bucket_since ELSE now() END,
			verified_at = CASE bucket WHEN $2 THEN verified_at END
		WHERE generation <= $1`, s.Generation, s.Bucket())
	return updated.RowsAffected() > 0, err
}

func changeCatalog(ctx context.Context, db *pgx.Conn, s *spec) error {
	var have catalog
	err := db.QueryRow(ctx, `SELECT
		(SELECT json_object_agg(rolname, CASE WHEN rolcanlogin THEN coalesce(rolpassword, 'none') ELSE '' END)
			FROM pg_authid WHERE NOT rolsuper),
		(SELECT json_object_agg(datname, pg_get_userbyid(datdba)) FROM pg_database)`).Scan(&have.verifiers, &have.owners)
	if err != nil {
		return err
	}
	// An open transaction of a removed user could hold the lock on its role.
	_, err = db.Exec(ctx, `SELECT pg_terminate_backend(pid, 5000) FROM `+tenantSessions+` AND rolname <> ALL($1)`,
		slices.Collect(maps.Keys(s.Users)))
	errs := []error{err}
	for _, statement := range have.changes(s.Settings) {
		_, err := db.Exec(ctx, statement)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// install runs an extension's script in a schema that no tenant has ever seen, so that it cannot call a tenant's function.
const install = `
	CREATE SCHEMA hcp_install;
	CREATE EXTENSION %[1]s SCHEMA hcp_install;
	ALTER EXTENSION %[1]s SET SCHEMA public;
	DROP SCHEMA hcp_install`

func installExtensions(ctx context.Context, s *spec) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.Databases)) {
		wanted := s.Databases[name].Extensions
		if len(wanted) == 0 {
			continue
		}
		errs = append(errs, session(ctx, name, func(db *pgx.Conn) error {
			const query = `SELECT ARRAY(SELECT unnest($1::name[]) EXCEPT SELECT extname FROM pg_extension)`
			missing, err := value[[]string](ctx, db, query, wanted)
			for _, extension := range missing {
				if _, err := db.Exec(ctx, fmt.Sprintf(install, quote(extension))); err != nil {
					return fmt.Errorf("install extension %s in logical database %s: %w", extension, name, err)
				}
			}
			return err
		}))
	}
	return errors.Join(errs...)
}

// dropDatabase leaves a later database of the same name alone.
func (r *role) dropDatabase(ctx context.Context, db *pgx.Conn, name string, oid uint32) error {
	if err := postgres.Engine().CheckName(name); err != nil {
		return err
	}
	r.catalogMu.Lock()
	defer r.catalogMu.Unlock()
	isTemplate, err := value[bool](ctx, db, `SELECT datistemplate FROM pg_database WHERE datname = $1 AND oid = $2`, name, oid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if isTemplate {
		_, err = db.Exec(ctx, `ALTER DATABASE `+quote(name)+` IS_TEMPLATE false`)
	}
	if err == nil {
		_, err = db.Exec(ctx, `DROP DATABASE `+quote(name)+` WITH (FORCE)`)
	}
	return err
}
