package postgres

import (
	"context"
	"errors"
	"net"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// SQLSTATEs that mean something to us.
const (
	codePooler            = "08P01" // a protocol violation, which is the code of all of PgBouncer's own errors
	codeDeadlock          = "40P01"
	codeSerialization     = "40001"
	codeUniqueViolation   = "23505"
	codeLockTimeout       = "55P03"
	codeCanceled          = "57014"
	codeAdminShutdown     = "57P01"
	codeCrashShutdown     = "57P02"
	codeStartingUp        = "57P03"
	codeDatabaseDropped   = "57P04"
	codeIdleInTransaction = "25P03"
	codeReadOnly          = "25006"
	codeTooMany           = "53300"
	codeOutOfMemory       = "53200"
	codeDiskFull          = "53100"
	codeIOError           = "58030"
	codeBadPassword       = "28P01"
	codeBadAuth           = "28000"
	codeNoDatabase        = "3D000"
	codeNoRights          = "42501"
	codeNoTable           = "42P01"
	codeBadText           = "22021"
	codeNoText            = "22P05"
)

func unavailable(reason, message string, err error) *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, reason, "%s", message).WithCause(err)
}

// stateOf is the SQLSTATE of an error, "" when it is not the server's.
func stateOf(err error) string {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code
	}
	return ""
}

// engineError is the one place where PostgreSQL's words become ours while the
// store is open; startError in open.go knows more of what an operator got wrong.
func engineError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pgx.ErrNoRows):
		return sqlstore.ErrNoRows
	case errors.Is(err, persistence.ErrClosed), isOurs(err):
		return err
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return unavailable("interrupted", "the database request was cancelled or timed out", err)
	}
	switch state := stateOf(err); state {
	case "":
	case codeDiskFull:
		return unavailable("disk_full", "PostgreSQL's disk is full", err).WithHint("free space on the disk that holds PostgreSQL's data")
	case codeTooMany:
		return unavailable("pool_exhausted", "PostgreSQL has reached its connection limit", err).
			WithHint("raise max_connections in PostgreSQL, or close other clients; each HCP node uses up to 16 connections")
	case codeOutOfMemory:
		return unavailable("store_unavailable", "PostgreSQL ran out of shared memory for locks", err).WithHint("raise max_locks_per_transaction in PostgreSQL")
	case codeReadOnly:
		return unavailable("store_read_only", "the PostgreSQL server is read-only", err).
			WithHint("point --store to the primary if this is a standby, or turn off default_transaction_read_only")
	case codeNoRights, codeNoTable:
		return unavailable("store_forbidden", "HCP's PostgreSQL role does not have permission to use HCP's tables", err).
			WithHint("make the role the owner of the database and of its tables")
	case codeBadText, codeNoText:
		return hcp.Errorf(hcp.CodeInternal, "unstorable_text", "a string contains characters that cannot be stored").WithCause(err)
	default:
		if state[:2] == "23" {
			return hcp.Errorf(hcp.CodeInternal, "constraint", "a row unexpectedly violates a database constraint").WithCause(err)
		}
	}
	return unavailable("store_unavailable", "the database is temporarily unavailable", err)
}

func isOurs(err error) bool {
	_, ok := errors.AsType[*hcp.Error](err)
	return ok
}

// lost reports that an error came with, or by, the end of the connection: the
// server rolls back whatever was not committed by then.
func lost(err error) bool {
	if err == nil {
		return false
	}
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code == codePooler || pg.Severity == "FATAL" || pg.Severity == "PANIC" || pg.SeverityUnlocalized == "FATAL" || pg.SeverityUnlocalized == "PANIC"
	}
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	_, network := errors.AsType[net.Error](err)
	return connecting || network || errors.Is(err, errStandby) || errors.Is(err, net.ErrClosed) || pgconn.Timeout(err) || isCut(err)
}

// transient trouble is over when the group runs again: somebody else was in the way.
func transient(err error) bool {
	switch stateOf(err) {
	case codeDeadlock, codeSerialization, codeUniqueViolation:
		return true
	}
	_, needs := errors.AsType[*sqlstore.NeedsLock](err)
	return needs
}

// congested trouble is the whole store's: to run the members one by one would only
// prolong it.
func congested(err error) bool {
	switch stateOf(err) {
	case codeLockTimeout, codeCanceled, codeTooMany, codeReadOnly, codeDiskFull, codeNoRights:
		return true
	}
	return lost(err) || isOurs(err) && hcp.AsError(err).Reason == "store_asynchronous"
}

// aborted reports that an error of COMMIT proves that nothing was committed. An
// error without proof is an unknown outcome: the server may have died, or have been
// told to, on either side of its flush.
func aborted(err error) bool {
	if pgconn.SafeToRetry(err) {
		return true // it was never sent
	}
	pg, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || pg.Code == codePooler {
		return false
	}
	if pg.Code == codeIdleInTransaction {
		return true // the session was ended while it waited for its client
	}
	return pg.SeverityUnlocalized == "ERROR" || pg.SeverityUnlocalized == "" && pg.Severity == "ERROR"
}
